using System.Buffers;
using Grpc.Core;

namespace Kv.Grpc.Local;

/// <summary>Reads the response of an in-process unary call in chunks while the handler is still writing it, so that a
/// response of any size can be forwarded in little memory. Must be disposed. Disposing it before the end cancels the
/// call.</summary>
public sealed class LocalResponseReader : IDisposable
{
    private readonly LocalCall<byte[], byte[]> _call;
    private ReadOnlySequence<byte> _piece;
    private long _left;

    private LocalResponseReader(LocalCall<byte[], byte[]> call, long length)
    {
        _call = call;
        _left = length;
        Length = length;
    }

    /// <summary>The length of the whole message in bytes.</summary>
    public long Length { get; }

    /// <summary>Returns the unconsumed bytes: at least the wanted number, or the rest of the message. The result is
    /// empty once the message is consumed and the call has succeeded. Call <see cref="Take"/> after each read.
    /// </summary>
    /// <exception cref="RpcException">The call failed.</exception>
    public async ValueTask<ReadOnlySequence<byte>> ReadAsync(long requested = 1)
    {
        if (_left == 0)
        {
            return await _call.BeginNextAsync() is null
                ? default
                : throw new RpcException(new Status(StatusCode.Internal,
                    "cardinality violation: expected exactly one response"));
        }

        _piece = await _call.ReadSomeAsync(Math.Min(requested, _left));
        return _piece = _piece.Slice(0, Math.Min(_piece.Length, _left));
    }

    public void Take(long bytes)
    {
        _call.Take(_piece.GetPosition(bytes));
        _left -= bytes;
    }

    public void Dispose() => _call.Dispose();

    internal static async Task<LocalResponseReader> BeginAsync(LocalCall<byte[], byte[]> call)
    {
        try
        {
            return await call.BeginNextAsync() is { } length
                ? new LocalResponseReader(call, length)
                : throw new RpcException(new Status(StatusCode.Internal,
                    "cardinality violation: expected exactly one response"));
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException)
        {
            call.Dispose();
            throw;
        }
    }
}
