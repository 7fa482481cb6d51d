namespace Kv.Interop.Tests.Matrix.Volumes;

/// <summary>A sparse file or a directory in memory. Blocks never change, so copies share them.</summary>
internal sealed class Inode(bool isDirectory)
{
    public const int BlockBytes = 4096;

    private static readonly Block Hole = new(new byte[BlockBytes], new byte[BlockBytes]);

    public bool IsDirectory => isDirectory;

    public SortedDictionary<string, Inode> Children { get; } = [with(StringComparer.Ordinal)];

    public Dictionary<int, Block> Blocks { get; private set; } = [];

    public int Length { get; private set; }

    /// <summary>The length without the zeros at the end.</summary>
    public int UsedBytes => Blocks
        .Select(each => each.Value.Bytes.AsSpan().LastIndexOfAnyExcept((byte)0) is >= 0 and var last
            ? (each.Key * BlockBytes) + last + 1
            : 0)
        .DefaultIfEmpty().Max();

    public static IEnumerable<int> BlocksOf(int offset, int count) =>
        Enumerable.Range(offset / BlockBytes, count == 0 ? 0 : (((offset % BlockBytes) + count - 1) / BlockBytes) + 1);

    public Block BlockAt(int number) => Blocks.GetValueOrDefault(number, Hole);

    public Inode At(string path) =>
        path.Split('/', StringSplitOptions.RemoveEmptyEntries).Aggregate(this, (node, name) => node.Children[name]);

    /// <summary>This node and all below it.</summary>
    public IEnumerable<(string Path, Inode Node)> Walk(string path = "") =>
        Children.SelectMany(child => child.Value.Walk(Path.Join(path, child.Key))).Prepend((path, this));

    public Inode Copy()
    {
        var copy = new Inode(isDirectory);
        copy.Become(this);
        return copy;
    }

    /// <summary>Takes the other's content in place, so open files see it too.</summary>
    public void Become(Inode other)
    {
        Blocks = other.Blocks.ToDictionary();
        Length = other.Length;
        foreach (string name in Children.Keys.Except(other.Children.Keys).ToArray())
            Children.Remove(name);
        foreach ((string name, Inode child) in other.Children)
        {
            Children.TryAdd(name, new Inode(child.IsDirectory));
            Children[name].Become(child);
        }
    }

    public bool HasContentOf(Inode other) => Length == other.Length
        && Blocks.Keys.Union(other.Blocks.Keys).All(at => BlockAt(at).Bytes.SequenceEqual(other.BlockAt(at).Bytes))
        && Children.Keys.SequenceEqual(other.Children.Keys)
        && Children.All(child => child.Value.HasContentOf(other.Children[child.Key]));

    /// <summary>The used bytes, followed by a block of zeros.</summary>
    public byte[] ReadUsed()
    {
        byte[] bytes = new byte[UsedBytes + BlockBytes];
        Read(0, bytes);
        return bytes;
    }

    public void Read(int offset, Span<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, BlockBytes - (offset % BlockBytes));
            BlockAt(offset / BlockBytes).Bytes.AsSpan(offset % BlockBytes, count).CopyTo(bytes);
            bytes = bytes[count..];
            offset += count;
        }
    }

    public void Write(int offset, ReadOnlySpan<byte> bytes)
    {
        Length = Math.Max(Length, offset + bytes.Length);
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, BlockBytes - (offset % BlockBytes));
            Block old = BlockAt(offset / BlockBytes);
            byte[] content = [.. old.Bytes];
            bytes[..count].CopyTo(content.AsSpan(offset % BlockBytes));

            // A disk replaces a bad block when all of it is written.
            Blocks[offset / BlockBytes] = new Block(
                content, content.SequenceEqual(old.Bytes) ? old.Before : old.Bytes, old.IsFaulty && count < BlockBytes);
            bytes = bytes[count..];
            offset += count;
        }
    }

    public void Resize(int length)
    {
        // Reading a segment's 64 MB of preallocated zeros would be most of the cost of a start.
        const int SegmentBytes = 64_000_000, SpareBytes = 256 << 10;
        if (length == SegmentBytes)
            length = ((UsedBytes / SpareBytes) + 2) * SpareBytes;
        if (length < Length && length % BlockBytes != 0)
            Write(length, new byte[BlockBytes - (length % BlockBytes)]);
        foreach (int number in Blocks.Keys.Where(number => number * BlockBytes >= length).ToArray())
            Blocks.Remove(number);
        Length = length;
    }

    /// <param name="Before">The content before the last change.</param>
    public sealed record Block(byte[] Bytes, byte[] Before, bool IsFaulty = false);
}
