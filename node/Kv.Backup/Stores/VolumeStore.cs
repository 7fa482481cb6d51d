using System.IO.Enumeration;
using System.Runtime.CompilerServices;
using Kv.Files;

namespace Kv.Backup;

/// <summary>Stores objects as files on a mounted volume. A key is an absolute path without its first slash.
/// <code>
/// name            created by a rename, so it is always complete
/// .name.partial   being written; locked by its writer, and reused if the writer dies
/// .name.deleted   left by an interrupted deletion of a release before 10.4.0
/// </code>
/// A writer keeps its lock until the new name is durable, and a reader's lock keeps the file from being truncated. So
/// reads and deletions wait for a lock.</summary>
public sealed class VolumeStore(TimeProvider clock) : IObjectStore
{
    private const int BufferBytes = 128 << 10;
    private const int WouldBlock = 11; // EAGAIN

    /// <summary>An NFS server usually frees the locks of a dead client after 90 seconds.</summary>
    private static readonly TimeSpan LockLimit = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(50);
    private static readonly RealDisk Disk = new();

    public VolumeStore()
        : this(TimeProvider.System)
    {
    }

    public bool KeepsMetadata => false;

    public string UrlOf(string key) => "file:///" + string.Join('/', key.Split('/').Select(Uri.EscapeDataString));

    public async IAsyncEnumerable<StoredObject> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The files are read one at a time, because an archive can have millions.
        using IEnumerator<StoredObject> files =
            await CallAsync("list", prefix, () => Task.FromResult(BeginListing("/" + prefix)));
        Func<Task<bool>> moveNext = () => Task.FromResult(files.MoveNext());
        while (await CallAsync("list", prefix, moveNext))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return files.Current;
        }
    }

    public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken) =>
        CallAsync("look up", key, () => Task.FromResult(Find(key)));

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken) =>
        CallAsync<Stream>(
            "read", stored.Key, async () => await LockAsync(stored.Key, FileAccess.Read, cancellationToken));

    public Task<bool> CreateAsync(
        string key,
        IReadOnlyDictionary<string, string> metadata,
        Stream content,
        CancellationToken cancellationToken) =>
        CallAsync("write", key, () => CreateAsync("/" + key, content, cancellationToken));

    public Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken) =>
        CallAsync("delete", stored.Key, async () =>
        {
            await using FileStream file = await LockAsync(stored.Key, FileAccess.Write, cancellationToken);
            File.Delete(file.Name);
            Disk.SyncDirectory(Path.GetDirectoryName(file.Name)!); // or a crash could leave a truncated object
            LargeFileDeleter.FreeIfUnshared(file);
            return true;
        });

    public Task CleanAsync(string key, CancellationToken cancellationToken) => CallAsync("delete", key, () =>
    {
        LargeFileDeleter.Delete(Beside("/" + key, "deleted"));
        LargeFileDeleter.Delete(Beside("/" + key, "partial"));
        return Task.FromResult(true);
    });

    public void Dispose()
    {
    }

    private static async Task<bool> CreateAsync(string path, Stream content, CancellationToken cancellationToken)
    {
        string folder = Path.GetDirectoryName(path)!;
        Disk.CreateDirectory(folder);
        if (File.Exists(path))
            return false;

        // Unbuffered: on a full disk, buffered data could not be flushed, which would make truncating the file fail.
        await using var draft = new FileStream(Beside(path, "partial"), new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
            BufferSize = 0,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });
        if (File.Exists(path))
            return false; // The previous writer has just finished, and the draft may be its renamed file.
        try
        {
            await FillAsync(draft, content, cancellationToken);

            // Opening and locking are two steps. In between, the name may have passed to another writer's draft.
            if (!Descriptors.IsAtPath(draft.SafeFileHandle, draft.Name))
                throw new IOException($"could not write {path}: another process has deleted {draft.Name}");
        }
        catch
        {
            LargeFileDeleter.Delete(draft);
            throw;
        }

        // The file may get its final name even if Move throws, and must not be truncated after that.
        File.Move(draft.Name, path, overwrite: false);
        Disk.SyncDirectory(folder);
        return true;
    }

    private static async Task FillAsync(FileStream draft, Stream content, CancellationToken cancellationToken)
    {
        var writer = new ThrottledFileWriter(draft);
        byte[] buffer = new byte[BufferBytes];
        while (await content.ReadAsync(buffer, cancellationToken) is > 0 and var count)
            await writer.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
        LargeFileDeleter.Shorten(draft, draft.Position); // a killed writer may have written more
        draft.Flush(flushToDisk: true);
    }

    // File.Exists is also false for a file in a folder that cannot be read, but Attributes then throws.
    private static StoredObject? Find(string key)
    {
        var file = new FileInfo("/" + key);
        return (int)file.Attributes == -1 || !file.Exists
            ? null
            : new StoredObject(key, file.Length, file.LastWriteTimeUtc);
    }

    private static IEnumerator<StoredObject> BeginListing(string prefix)
    {
        // An unreadable folder must be an error, not an empty result.
        var options = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            IgnoreInaccessible = false,
            AttributesToSkip = FileAttributes.Hidden | FileAttributes.ReparsePoint,
        };
        bool IsBelow(ref FileSystemEntry entry) => entry.ToFullPath().StartsWith(prefix, StringComparison.Ordinal);
        try
        {
            var files = new FileSystemEnumerable<StoredObject>(
                prefix[..(prefix.LastIndexOf('/') + 1)],
                (ref entry) => new(entry.ToFullPath()[1..], entry.Length, entry.LastWriteTimeUtc.UtcDateTime),
                options)
            {
                ShouldIncludePredicate = (ref entry) => !entry.IsDirectory && IsBelow(ref entry),
                ShouldRecursePredicate = (ref entry) => entry.FileName is not "lost+found" && IsBelow(ref entry),
            };
            return files.GetEnumerator();
        }
        catch (DirectoryNotFoundException)
        {
            return Enumerable.Empty<StoredObject>().GetEnumerator(); // The first object creates the folder.
        }
    }

    private static string Beside(string path, string ending) =>
        Path.Combine(Path.GetDirectoryName(path)!, $".{Path.GetFileName(path)}.{ending}");

    // .NET locks each file that it opens, and cannot wait for the lock.
    private async Task<FileStream> LockAsync(string key, FileAccess access, CancellationToken cancellationToken)
    {
        FileShare share = access == FileAccess.Read ? FileShare.Read : FileShare.None;
        for (long start = clock.GetTimestamp(); clock.GetElapsedTime(start) < LockLimit;)
        {
            try
            {
                var file = new FileStream("/" + key, FileMode.Open, access, share, bufferSize: 0, useAsync: true);
                if (File.Exists(file.Name))
                    return file;
                await file.DisposeAsync(); // It was deleted and truncated between opening and locking.
            }
            catch (IOException locked) when (locked.HResult == WouldBlock)
            {
                await Task.Delay(LockPause, clock, cancellationToken);
            }
        }

        throw new IOException(
            $"another process has kept {UrlOf(key)} locked for {LockLimit.TotalMinutes} minutes; "
            + "let a running restore finish, or stop an archiver or a snapshot that hangs");
    }

    private async Task<T> CallAsync<T>(string verb, string key, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (UnauthorizedAccessException fault)
        {
            throw new StoreDeniedException($"could not {verb} {UrlOf(key)}", $"the file permission to {verb}", fault);
        }
    }
}
