using System.Text;
using Kv.Wire;

namespace Kv.Files.Scan;

/// <summary>Reads what <see cref="OutlineWriter"/> wrote.</summary>
internal ref struct OutlineReader
{
    private ReadOnlySpan<byte> _rest;
    private byte[] _key = [];
    private int _keyBytes;
    private int _left;

    public OutlineReader(ReadOnlySpan<byte> outline)
    {
        _rest = outline;
        Kind = (OutlineKind)Next();
        if (Kind != OutlineKind.Fault)
            (PageCount, _left) = ((int)Next(), (int)Next());
    }

    public OutlineKind Kind { get; }

    public int PageCount { get; }

    public readonly string Fault => Encoding.UTF8.GetString(_rest);

    public readonly ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyBytes);

    public ElementKind Element { get; private set; }

    /// <summary>The page of a child or bucket.</summary>
    public ulong Page { get; private set; }

    /// <summary>The digest of a value, or the outline of an inline bucket.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    public bool MoveNext()
    {
        if (_left == 0)
            return false;
        _left--;
        int shared = (int)Next();
        _keyBytes = (int)Next();
        if (_key.Length < _keyBytes)
            Array.Resize(ref _key, _keyBytes);
        _key.AsSpan(shared).Clear();
        NextBytes().CopyTo(_key.AsSpan(shared));
        Element = (ElementKind)Next();
        if (Element is ElementKind.Child or ElementKind.Bucket)
            Page = Next();
        else
            Bytes = NextBytes();
        return true;
    }

    private ReadOnlySpan<byte> NextBytes()
    {
        int length = (int)Next();
        ReadOnlySpan<byte> bytes = _rest[..length];
        _rest = _rest[length..];
        return bytes;
    }

    private ulong Next()
    {
        _rest = _rest[Varint.Read(_rest, out ulong number)..];
        return number;
    }
}

internal enum OutlineKind
{
    Leaf,
    Branch,
    Fault,
}

internal enum ElementKind
{
    Digest,
    Child,
    Bucket,
    Inline,
}
