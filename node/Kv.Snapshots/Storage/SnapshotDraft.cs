using Kv.Storage;

namespace Kv.Snapshots;

/// <summary>The temporary file that holds a snapshot until it is verified. It is opened exclusively. If a writer is
/// killed, the next writer overwrites its data.</summary>
public sealed class SnapshotDraft : IAsyncDisposable
{
    private bool _isMoved;

    private SnapshotDraft(FileStream file) => File = file;

    internal FileStream File { get; }

    /// <exception cref="IOException">Another process has the file open, or it cannot be created.</exception>
    internal static SnapshotDraft Open(string path)
    {
        try
        {
            // Unbuffered: on a full disk, buffered data could not be flushed, which would make truncating the file fail
            // too.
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

    /// <summary>Renames the draft to its final path, which must not exist.</summary>
    internal void MoveTo(string path)
    {
        // Set first: the file may get its final name even if Move throws, and must not be truncated after that.
        _isMoved = true;
        System.IO.File.Move(File.Name, path, overwrite: false);
    }

    /// <summary>Deletes the draft, unless it has been moved.</summary>
    internal void Delete()
    {
        if (!_isMoved)
            LargeFileDeleter.Delete(File);
    }

    public ValueTask DisposeAsync() => File.DisposeAsync();
}
