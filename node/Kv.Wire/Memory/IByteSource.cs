using System.Buffers;

namespace Kv.Memory;

/// <summary>Bytes of a response that stay where they are, in the database's pages or in arrays that many clients share,
/// until a connection can send them. A client that reads slowly then costs no copy.</summary>
public interface IByteSource
{
    /// <summary>Copies the next bytes, and returns their number. It fills the destination unless the source ends.
    /// </summary>
    int CopyTo(Span<byte> destination);
}

public static class ByteSources
{
    private const int PieceBytes = 16 * 1024;

    /// <summary>Copies the given number of bytes at once.</summary>
    public static void WriteTo(this IByteSource source, IBufferWriter<byte> writer, long bytes)
    {
        while (bytes > 0)
        {
            Span<byte> room = writer.GetSpan(bytes > MemoryBudget.SmallBytes ? (int)Math.Min(bytes, PieceBytes) : 1);
            int copied = source.CopyTo(room[..(int)Math.Min(room.Length, bytes)]);
            Invariant.Require(copied > 0);
            writer.Advance(copied);
            bytes -= copied;
        }
    }

    /// <summary>Copies what is left of one part of a source, and advances the destination and the offset.</summary>
    /// <param name="offset">How much of the part has been copied. It is reset when the part is complete.</param>
    /// <returns>Whether the part is complete.</returns>
    public static bool TryCopy(scoped ReadOnlySpan<byte> part, scoped ref int offset, ref Span<byte> destination)
    {
        int count = Math.Min(part.Length - offset, destination.Length);
        part.Slice(offset, count).CopyTo(destination);
        destination = destination[count..];
        bool isComplete = offset + count == part.Length;
        offset = isComplete ? 0 : offset + count;
        return isComplete;
    }
}
