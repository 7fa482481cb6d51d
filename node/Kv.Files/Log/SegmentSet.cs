namespace Kv.Files.Log;

/// <summary>Selects and opens the segments from which a WAL is read.</summary>
internal static class SegmentSet
{
    /// <summary>Returns the consecutive segments starting with the last one that begins at or before
    /// <paramref name="index"/>.</summary>
    public static IReadOnlyList<SegmentName> From(IDisk disk, string directory, ulong index)
    {
        IReadOnlyList<SegmentName> all = All(disk, directory);
        int first = all.Count - 1;
        while (first >= 0 && all[first].FirstIndex > index)
            first--;
        if (first < 0)
        {
            CorruptDataException.Throw(
                DamagedPart.Log,
                directory,
                $"the WAL must be read from entry {index}, but its first segment {all[0]} begins at entry "
                + $"{all[0].FirstIndex}: earlier segments are missing",
                Remedy.ReplaceMember);
        }

        for (int i = first + 1; i < all.Count; i++)
            RequireNext(directory, all[i - 1], all[i]);
        return [.. all.Skip(first)];
    }

    /// <summary>Returns the newest run of segments with consecutive sequence numbers.</summary>
    public static IReadOnlyList<SegmentName> Newest(IDisk disk, string directory)
    {
        IReadOnlyList<SegmentName> all = All(disk, directory);
        int first = all.Count - 1;
        while (first > 0 && all[first - 1].Sequence + 1 == all[first].Sequence)
            first--;
        return [.. all.Skip(first)];
    }

    public static IReadOnlyList<IFile> Open(
        IDisk disk, string directory, IReadOnlyList<SegmentName> names, FileAccessMode mode)
    {
        var files = new List<IFile>(names.Count);
        try
        {
            foreach (SegmentName name in names)
                files.Add(disk.Open(Path.Combine(directory, name.ToString()), mode));
            return files;
        }
        catch (IOException)
        {
            Close(files);
            throw;
        }
    }

    public static void Close(IReadOnlyList<IFile> files)
    {
        foreach (IFile file in files)
            file.Dispose();
    }

    private static IReadOnlyList<SegmentName> All(IDisk disk, string directory)
    {
        IReadOnlyList<SegmentName> all = SegmentName.In(disk, directory);
        if (all.Count == 0)
        {
            CorruptDataException.Throw(
                DamagedPart.Log, directory, "the WAL is missing (no *.wal file)", Remedy.ReplaceMember);
        }

        return all;
    }

    private static void RequireNext(string directory, SegmentName before, SegmentName after)
    {
        if (before.Sequence + 1 == after.Sequence)
            return;
        CorruptDataException.Throw(
            DamagedPart.Log,
            directory,
            $"{after.Sequence - before.Sequence - 1} segments are missing between {before} and {after}; they held "
            + $"entries up to {after.FirstIndex - 1}",
            Remedy.ReplaceMember);
    }
}
