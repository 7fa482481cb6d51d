using System.Runtime.InteropServices;

namespace Kv.Files.Pages;

/// <summary>A bump allocator for one write transaction. It uses native memory, so its keys can be handled like keys in
/// the mapped file, and the GC neither scans nor moves them. Memory up to a limit is kept for the next transaction,
/// until the transactions have been small for a while.</summary>
internal sealed unsafe class Arena(int chunkBytes, long keepBytesMax) : IDisposable
{
    private const int SmallPart = 8;
    private const int SmallResetsMax = 32;

    private readonly List<Chunk> _chunks = [];
    private int _current = -1;
    private int _used;
    private int _smallResets;
    private bool _hasBeenLarge;

    /// <summary>Allocates uninitialized memory. Consecutive allocations are usually adjacent.</summary>
    public byte* Take(int bytes)
    {
        if (_current < 0 || _chunks[_current].Bytes - _used < bytes)
            NextChunk(bytes);

        byte* piece = _chunks[_current].Start + (uint)_used;
        _used += bytes;
        return piece;
    }

    public byte* Copy(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        byte* piece = Take(checked(first.Length + second.Length));
        first.CopyTo(new Span<byte>(piece, first.Length));
        second.CopyTo(new Span<byte>(piece + (uint)first.Length, second.Length));
        return piece;
    }

    public void Reset()
    {
        bool isSmall = _current <= 0 && _used < chunkBytes / SmallPart;
        _smallResets = isSmall && _hasBeenLarge ? _smallResets + 1 : 0;
        bool releases = _smallResets > SmallResetsMax;
        _hasBeenLarge = !releases && (_hasBeenLarge || !isSmall);
        long kept = 0;
        for (int index = 0; index < _chunks.Count; index++)
        {
            var chunk = _chunks[index];

            // Oversized chunks were allocated for one large value and are not reused.
            bool keep = !releases && chunk.Bytes == chunkBytes && kept + chunk.Bytes <= keepBytesMax;
            if (keep)
                kept += chunk.Bytes;
            else
                NativeMemory.Free(chunk.Start);
            _chunks[index] = keep ? chunk : default;
        }

        _chunks.RemoveAll(static chunk => chunk.Bytes == 0);
        _current = -1;
        _used = 0;
    }

    public void Dispose()
    {
        foreach (var chunk in _chunks)
            NativeMemory.Free(chunk.Start);
        _chunks.Clear();
        _current = -1;
    }

    private void NextChunk(int bytes)
    {
        _used = 0;
        if (_current + 1 < _chunks.Count && bytes <= chunkBytes)
        {
            _current++;
            return;
        }

        int size = Math.Max(bytes, chunkBytes);
        var made = new Chunk((byte*)NativeMemory.Alloc((nuint)size), size);
        _current++;
        _chunks.Insert(_current, made);
    }

    private readonly struct Chunk(byte* start, int bytes)
    {
        public readonly byte* Start = start;
        public readonly int Bytes = bytes;
    }
}
