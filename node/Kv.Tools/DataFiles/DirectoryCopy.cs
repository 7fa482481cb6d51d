using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;

namespace Kv.Tools.DataFiles;

/// <summary>Copies the data directory of a stopped node, as a backup before an irreversible change. The copy gets its
/// final name only when it is complete and synced. An existing copy is left as it is.</summary>
internal sealed class DirectoryCopy(IDisk disk, Func<string, long> freeBytesAt)
{
    private const int ChunkBytes = 1 << 20;

    /// <returns>False if the copy already exists.</returns>
    /// <exception cref="CommandFailedException">There is nothing to copy, or not enough disk space.</exception>
    public bool Run(string from, string to)
    {
        (string source, string target) = (UserFile.ToNamedDirectory(from), UserFile.ToNamedDirectory(to));
        if (Path.GetFullPath($"{target}/").StartsWith(Path.GetFullPath($"{source}/"), StringComparison.Ordinal))
        {
            throw new CommandFailedException(
                $"the target {target} is inside the data directory {source}; choose a directory outside it");
        }

        if (disk.DirectoryExists(target))
            return false;
        if (!disk.DirectoryExists(source) || !NamesIn(source).Any())
            throw new CommandFailedException($"{source} has no data to copy");

        string parent = UserFile.DirectoryOf(target);
        string partial = target + ".partial";
        disk.CreateDirectory(parent);
        if (disk.DirectoryExists(partial))
            disk.DeleteDirectory(partial);
        DiskSpaceCheck.Require(freeBytesAt(parent), BytesOf(source), parent);

        CopyDirectory(source, partial);
        disk.Rename(partial, target);
        disk.SyncDirectory(parent);
        return true;
    }

    /// <summary>Deletes the original too, but only after this run has copied it: an existing target may be anything.
    /// </summary>
    /// <inheritdoc cref="Run"/>
    public bool Move(string from, string to)
    {
        if (!Run(from, to))
            return false;

        string source = UserFile.ToNamedDirectory(from);
        foreach (string path in NamesIn(source).Select(name => Path.Combine(source, name)))
        {
            if (disk.DirectoryExists(path))
                disk.DeleteDirectory(path);
            else
                disk.DeleteFile(path);
        }

        DeleteIfPlain(source);
        return true;
    }

    // A link, a mount point and a directory in another user's folder stay.
    private void DeleteIfPlain(string directory)
    {
        const int NoAccess = 13; // EACCES
        const int Busy = 16; // EBUSY
        try
        {
            if (disk.List(directory).Count == 0 && new FileInfo(directory).LinkTarget is null)
                disk.DeleteDirectory(directory);
        }
        catch (IOException fault) when (fault.HResult is NoAccess or Busy)
        {
            // The data has moved, which is all that was asked.
        }
    }

    // Only root can read a disk's lost+found.
    private IEnumerable<string> NamesIn(string directory) =>
        disk.List(directory).Where(static name => name != LogCreation.LostAndFound);

    private long BytesOf(string path)
    {
        if (disk.DirectoryExists(path))
            return NamesIn(path).Sum(name => BytesOf(Path.Combine(path, name)));
        using IFile file = disk.Open(path, FileAccessMode.Read);
        return file.Length;
    }

    private void CopyDirectory(string source, string target)
    {
        disk.CreateDirectory(target);
        foreach (string name in NamesIn(source))
        {
            string path = Path.Combine(source, name);
            if (disk.DirectoryExists(path))
                CopyDirectory(path, Path.Combine(target, name));
            else
                CopyFile(path, Path.Combine(target, name));
        }

        disk.SyncDirectory(target);
    }

    private void CopyFile(string source, string target)
    {
        using IFile from = disk.Open(source, FileAccessMode.Read);
        using IFile to = disk.Open(target, FileAccessMode.Create);
        byte[] chunk = new byte[ChunkBytes];
        long offset = 0;
        for (int count; (count = from.Read(offset, chunk)) > 0; offset += count)
            to.Write(offset, chunk.AsSpan(0, count));
        to.Sync();
    }
}
