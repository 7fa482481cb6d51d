using Kv.Interop.Tests.Matrix.Volumes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>Puts a cell's fault into a volume. Damage that changes nothing is an error. The volume counts the calls
/// that it fails, and the reads of damaged blocks.</summary>
internal static class Injection
{
    /// <summary>Returns the place of the fault.</summary>
    /// <param name="older">The volume before its last acknowledged writes.</param>
    public static string Apply(Cell cell, FaultyVolume volume, Inode older)
    {
        string place = cell.Target.Name;
        volume.Change(root =>
        {
            if (cell.Moment == Moment.Behind)
                root.At(Target.DatabasePath).Become(older.At(Target.DatabasePath));
            volume.Faults = cell.FailsWrites ? WriteFaults(cell, root) : ReadFaults(cell);
            if (!cell.FailsWrites && cell.Fault != Fault.None)
                place = Damage(cell, root, older);
        });
        if (cell.Moment != Moment.Cached)
            volume.DropCache();
        return place;
    }

    /// <summary>Whether the volume can count the calls that meet the fault. It sees no read of absent data.</summary>
    public static bool IsCounted(Cell cell) => cell.Fault is not (Fault.Cut or Fault.Empty or Fault.Missing);

    private static VolumeFaults ReadFaults(Cell cell) =>
        new() { ReadError = cell.FailsReads ? Linux.IoError : 0, Passes = cell.Fault == Fault.PassingReadError };

    private static VolumeFaults WriteFaults(Cell cell, Inode root)
    {
        // A snapshot file is written only once, so the fault is for the next ones.
        string part = cell.Target.Name == "snap" ? ".snap" : cell.Target.PathIn(root);
        return new VolumeFaults
        {
            WriteError = cell.Fault == Fault.FullDisk ? Linux.NoSpace : Linux.IoError,
            IsUnwritable = path => path.Contains(part, StringComparison.Ordinal),
            Passes = true,
        };
    }

    private static string Damage(Cell cell, Inode root, Inode older)
    {
        Inode before = root.Copy();
        string path = cell.Target.PathIn(root);
        Inode node = root.At(path);
        Extent? part = cell.Target.ExtentIn?.Invoke(node);
        Extent extent = part ?? new Extent(0, node.UsedBytes);
        switch (cell.Fault)
        {
            case Fault.Byte:
                byte[] one = new byte[1];
                node.Read(extent.ByteOffset, one);
                node.Write(extent.ByteOffset, [(byte)(one[0] ^ 1)]);
                part = extent = new Extent(extent.ByteOffset, 1);
                break;
            case Fault.Zeros:
                node.Write(extent.Offset, new byte[extent.Length]);
                break;
            case Fault.Cut:
                node.Resize(extent.Length / 2);
                break;
            case Fault.Empty:
                node.Become(new Inode(node.IsDirectory));
                break;
            case Fault.Missing:
                root.At(Path.GetDirectoryName(path)!).Children.Remove(Path.GetFileName(path));
                break;
            case Fault.Older when part is null:
                node.Become(older.At(path));
                break;
            case Fault.Older:
                node.Write(extent.Offset, node.BlockAt(extent.Offset / Inode.BlockBytes).Before);
                break;
        }

        if (!cell.FailsReads && root.HasContentOf(before))
            throw new InvalidOperationException($"the fault has not changed {path}");
        if (IsCounted(cell))
            MarkFaulty(node, part);
        return node.IsDirectory ? path : $"{path}, {extent.Length} bytes at {extent.Offset}";
    }

    private static void MarkFaulty(Inode node, Extent? part)
    {
        foreach ((_, Inode file) in node.Walk())
        {
            int[] numbers = [.. part is null ? file.Blocks.Keys : Inode.BlocksOf(part.Offset, part.Length)];
            foreach (int number in numbers)
                file.Blocks[number] = file.BlockAt(number) with { IsFaulty = true };
        }
    }
}
