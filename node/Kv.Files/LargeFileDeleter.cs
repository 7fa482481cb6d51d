using System.Diagnostics.CodeAnalysis;

namespace Kv.Files;

/// <summary>Deletes large files by truncating them in small steps. Freeing a whole file at once blocks fsyncs on the
/// same file system: on ext4, deleting 1 GiB stalls the WAL for 250 ms.
/// <para>A file is unlinked first, and truncated only if that removed its last name. Another hard link may be a
/// backup.</para></summary>
public sealed class LargeFileDeleter
{
    private const long StepBytes = 4 << 20;

    // The pause between steps lets other fsyncs through.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private readonly Queue<FileStream> _waiting = new(); // this field and the next are guarded by _lock
    private bool _isRunning;

    /// <summary>Deletes a file synchronously, if it exists.</summary>
    public static void Delete(string path)
    {
        if (!File.Exists(path))
            return;
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.None, bufferSize: 0);
        Delete(file);
    }

    /// <summary>Deletes a file that the caller has opened exclusively, so no other process can take it over in the
    /// meantime. If the name already belongs to another file, that one stays.</summary>
    public static void Delete(FileStream file)
    {
        ArgumentNullException.ThrowIfNull(file);
        if (Descriptors.IsAtPath(file.SafeFileHandle, file.Name))
            File.Delete(file.Name);
        FreeIfUnshared(file);
    }

    /// <summary>Truncates an unlinked file, unless it has another name.</summary>
    public static void FreeIfUnshared(FileStream unlinked)
    {
        ArgumentNullException.ThrowIfNull(unlinked);
        const uint Links = LinuxCalls.StatusLinks;
        bool isKnown = LinuxCalls.GetStatus(unlinked.SafeFileHandle, "", LinuxCalls.EmptyPath, Links, out var stat) == 0
            && (stat.Mask & Links) != 0;
        if (isKnown && stat.LinkCount == 0)
            Shorten(unlinked, 0);
    }

    /// <summary>Truncates a file to <paramref name="length"/> bytes in small steps.</summary>
    public static void Shorten(FileStream file, long length)
    {
        ArgumentNullException.ThrowIfNull(file);
        for (long left = file.Length; left > length;)
        {
            left = Math.Max(length, left - StepBytes);
            file.SetLength(left);
            file.Flush(flushToDisk: true);
            if (left > length)
                Thread.Sleep(Pause);
        }
    }

    /// <summary>Takes ownership of an unlinked, unmapped file and frees it in the background. The thread exits when its
    /// queue is empty. If the process exits first, the kernel frees the file.</summary>
    internal void Free(FileStream nameless)
    {
        lock (_lock)
        {
            _waiting.Enqueue(nameless);
            if (_isRunning)
                return;
            _isRunning = true;
        }

        new Thread(Run) { Name = "shredder", IsBackground = true }.Start();
    }

    private void Run()
    {
        while (TryTake(out FileStream? file))
        {
            try
            {
                using (file)
                    FreeIfUnshared(file);
            }
            catch (IOException)
            {
                // Closing the file has freed the rest of it.
            }
        }
    }

    private bool TryTake([NotNullWhen(true)] out FileStream? file)
    {
        lock (_lock)
            return _isRunning = _waiting.TryDequeue(out file);
    }
}
