using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using Kv.Peers.Wire;
using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>The body of a snapshot request. Only one buffer is in memory, regardless of the store's size.
/// <code>
/// 0           8
/// | length BE | raftpb.Message of type snapshot | page file, to the end of the body |
/// </code>
/// It sets Content-Length, so the receiver does not have to decode chunked encoding.</summary>
internal sealed class SnapshotContent : HttpContent
{
    private const int PieceBytes = 256 * 1024;

    private readonly IOutgoingSnapshot _snapshot;
    private readonly ReadOnlyMemory<byte> _head;
    private readonly Action<bool> _progressed;

    /// <param name="progressed">Called after each chunk is written, with true for the last one.</param>
    public SnapshotContent(IOutgoingSnapshot snapshot, MessageStyle style, Action<bool> progressed)
    {
        _snapshot = snapshot;
        _head = EncodeHead(snapshot.Message, new RaftMessageEncoder(style));
        _progressed = progressed;
        Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
    }

    protected override bool TryComputeLength(out long length)
    {
        length = _head.Length + _snapshot.Bytes;
        return true;
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        await stream.WriteAsync(_head, cancellationToken);
        _progressed(_snapshot.Bytes == 0);
        byte[] piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            long offset = 0;
            while (offset < _snapshot.Bytes)
            {
                int requested = (int)Math.Min(piece.Length, _snapshot.Bytes - offset);
                int length = _snapshot.Read(offset, piece.AsSpan(0, requested));
                Invariant.Require(length > 0);
                await stream.WriteAsync(piece.AsMemory(0, length), cancellationToken);
                offset += length;
                _progressed(offset == _snapshot.Bytes);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }

    private static ReadOnlyMemory<byte> EncodeHead(Message message, RaftMessageEncoder encoder)
    {
        var head = new ArrayBufferWriter<byte>();
        var output = new WireOutput(head);
        output.BigEndian((ulong)encoder.SizeOf(message));
        encoder.Write(ref output, message);
        output.Flush();
        return head.WrittenMemory;
    }
}
