namespace Kv.Files.Log;

/// <summary>Copies the data of many small entries into a few large arrays. Entries that are read together are also
/// dropped together, so no single entry keeps an array alive for long.</summary>
internal sealed class EntryArena
{
    private const int FirstChunkBytes = 4096;
    private const int ChunkBytes = 256 * 1024;

    private byte[] _chunk = [];
    private int _used;

    public ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > ChunkBytes / 4)
            return bytes.ToArray();
        if (bytes.Length > _chunk.Length - _used)
        {
            _chunk = new byte[Math.Clamp(4 * Math.Max(_chunk.Length, bytes.Length), FirstChunkBytes, ChunkBytes)];
            _used = 0;
        }

        Memory<byte> copy = _chunk.AsMemory(_used, bytes.Length);
        bytes.CopyTo(copy.Span);
        _used += bytes.Length;
        return copy;
    }
}
