using System.Buffers;

namespace Kv.Store;

/// <summary>A leaf-by-leaf scan of a key range. It stores only the next key, not a tree position, so the index may
/// change between steps.</summary>
internal ref struct IndexScan
{
    private readonly ReadOnlySpan<byte> _end;
    private readonly bool _isOpenEnded;
    private ReadOnlySpan<byte> _next;
    private byte[]? _buffer;

    public IndexScan(KeyRange range)
    {
        Invariant.Require(!range.IsSingle);
        _end = range.End;
        _isOpenEnded = range.IsOpenEnded;
        _next = range.Key;
        IsDone = range.IsEmpty;
    }

    public bool IsDone { get; private set; }

    /// <summary>The key at which the scan continues.</summary>
    public readonly ReadOnlySpan<byte> Next => _next;

    /// <summary>Whether the separator at <paramref name="index"/> lies within the range, or at its end.</summary>
    public readonly bool Reaches(in PackedKeys separators, int index) =>
        _isOpenEnded || separators.Compare(index, _end) <= 0;

    /// <summary>Returns the leaf's slots that are in the remaining range.</summary>
    public readonly (int From, int To) Within(IndexLeaf leaf)
    {
        leaf.Keys.Find(_next, out int from);
        int to = leaf.Count;
        if (!_isOpenEnded)
            leaf.Keys.Find(_end, out to);
        return (from, to);
    }

    /// <summary>Advances to the separator at <paramref name="index"/>. A negative index ends the scan.</summary>
    public void PassUpTo(in PackedKeys separators, int index)
    {
        if (index < 0 || !(_isOpenEnded || separators.Compare(index, _end) < 0))
        {
            IsDone = true;
            return;
        }

        int length = separators.LengthOf(index);
        if (_buffer is null || _buffer.Length < length)
        {
            Dispose();
            _buffer = ArrayPool<byte>.Shared.Rent(length);
        }

        separators.CopyTo(index, _buffer);
        _next = _buffer.AsSpan(0, length);
    }

    public void Dispose()
    {
        if (_buffer is not null)
            ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = null;
    }
}
