using System.Buffers;
using Kv.Memory;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Testing;

/// <summary>Reads the store's responses as a connection does.</summary>
public static class EncodedResponses
{
    /// <summary>Reads a response in pieces of an odd size, as after a long wait, and disposes it.</summary>
    public static byte[] TakeEncoded(this IStoreResponse response)
    {
        const int PieceBytes = 61;
        using (response)
        {
            response.Shrink();
            byte[] encoded = new byte[response.EncodedBytes];
            for (int at = 0; at < encoded.Length; at += PieceBytes)
            {
                Span<byte> piece = encoded.AsSpan(at, Math.Min(PieceBytes, encoded.Length - at));
                Invariant.Require(response.CopyTo(piece) == piece.Length);
            }

            Invariant.Require(response.CopyTo(new byte[1]) == 0);
            return encoded;
        }
    }

    public static void WriteTo(this WatchOutput output, IBufferWriter<byte> writer) =>
        output.WriteTo(writer, output.BufferedBytes);
}
