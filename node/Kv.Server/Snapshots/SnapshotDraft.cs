using Kv.Storage;

namespace Kv.Server.Snapshots;

/// <summary>The file in which a snapshot is made, before it is known to be good. Who has it open has it alone. What a
/// writer that was killed has left in it is overwritten by the next.</summary>
internal sealed class SnapshotDraft : IAsyncDisposable
{
    private bool _isMoved;

    private SnapshotDraft(FileStream file) => File = file;

    public FileStream File { get; }

    /// <exception cref="IOException">Another process has it open, or it cannot be made.</exception>
    public static SnapshotDraft Open(string path)
    {
        try
        {
            // Without a buffer: on a full disk, what is in one could not be written, nor the file be shortened then.
            return new SnapshotDraft(new FileStream(path, new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.ReadWrite,
                Share = FileShare.None,
                BufferSize = 0,
                Options = FileOptions.Asynchronous,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }));
        }
        catch (UnauthorizedAccessException fault)
        {
            throw new IOException(fault.Message, fault);
        }
    }

    /// <summary>Gives it the name by which it counts, which nothing else may have.</summary>
    public void MoveTo(string path)
    {
        // First, as it may have got that name even if this fails: it is not to be emptied any more.
        _isMoved = true;
        System.IO.File.Move(File.Name, path, overwrite: false);
    }

    /// <summary>Deletes it, unless it has been moved.</summary>
    public void Delete()
    {
        if (!_isMoved)
            Shredder.Delete(File);
    }

    public ValueTask DisposeAsync() => File.DisposeAsync();
}
