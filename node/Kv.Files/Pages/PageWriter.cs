namespace Kv.Files.Pages;

/// <summary>Buffers the pages that a transaction writes. Pages are usually built in ID order, so pages that are
/// adjacent in the file are adjacent in memory too and need only one write.</summary>
internal sealed unsafe class PageWriter(int pageSize) : IDisposable
{
    private const int ChunkBytes = 8 << 20;
    private const long KeepBytesMax = 24L << 20;

    private readonly Arena _memory = new(ChunkBytes, KeepBytesMax);
    private readonly List<Image> _images = [];

    public int PageCount { get; private set; }

    /// <summary>Returns an uninitialized buffer for the pages from <paramref name="start"/>. The caller must fill all
    /// of it.</summary>
    public Span<byte> Add(PageId start, int count)
    {
        int bytes = checked(count * pageSize);
        var image = new Image(start.Value, _memory.Take(bytes), bytes);
        _images.Add(image);
        PageCount += count;
        return new Span<byte>(image.Start, bytes);
    }

    public void WriteTo(IFile file)
    {
        _images.Sort(static (left, right) => left.Page.CompareTo(right.Page));
        int next = 0;
        while (next < _images.Count)
        {
            var first = _images[next++];
            int bytes = first.Bytes;
            while (next < _images.Count && Follows(_images[next], first, bytes))
                bytes += _images[next++].Bytes;
            file.Write(checked((long)first.Page * pageSize), new ReadOnlySpan<byte>(first.Start, bytes));
        }
    }

    public void Reset()
    {
        _images.Clear();
        _memory.Reset();
        PageCount = 0;
    }

    public void Dispose() => _memory.Dispose();

    private bool Follows(Image image, Image first, int bytes) =>
        image.Start == first.Start + (uint)bytes
        && image.Page == first.Page + (ulong)(bytes / pageSize)
        && bytes <= int.MaxValue - image.Bytes;

    private readonly struct Image(ulong page, byte* start, int bytes)
    {
        public readonly ulong Page = page;
        public readonly byte* Start = start;
        public readonly int Bytes = bytes;
    }
}
