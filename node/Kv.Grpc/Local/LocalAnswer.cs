using System.Buffers;
using Grpc.Core;

namespace Kv.Grpc.Local;

/// <summary>The one answer of a call, taken piece by piece while the method still writes it: whoever passes it on needs
/// memory for a piece, however long the answer is. To be disposed of; before its end that gives the call up.</summary>
public sealed class LocalAnswer : IDisposable
{
    private readonly LocalCall<byte[], byte[]> _call;
    private ReadOnlySequence<byte> _piece;
    private long _left;

    private LocalAnswer(LocalCall<byte[], byte[]> call, long length)
    {
        _call = call;
        _left = length;
        Length = length;
    }

    /// <summary>Of the whole message.</summary>
    public long Length { get; }

    /// <summary>What has come and was not taken, and not fewer bytes than wanted, as far as there are so many; empty
    /// once all of it has been taken and the call has ended well. To be followed by <see cref="Take"/>.</summary>
    /// <exception cref="RpcException">The call has ended otherwise.</exception>
    public async ValueTask<ReadOnlySequence<byte>> ReadAsync(long wanted = 1)
    {
        if (_left == 0)
        {
            return await _call.BeginNextAsync() is null
                ? default
                : throw new RpcException(new Status(StatusCode.Internal,
                    "cardinality violation: expected exactly one response"));
        }

        _piece = await _call.ReadSomeAsync(Math.Min(wanted, _left));
        return _piece = _piece.Slice(0, Math.Min(_piece.Length, _left));
    }

    public void Take(long bytes)
    {
        _call.Take(_piece.GetPosition(bytes));
        _left -= bytes;
    }

    public void Dispose() => _call.Dispose();

    internal static async Task<LocalAnswer> BeginAsync(LocalCall<byte[], byte[]> call)
    {
        try
        {
            return await call.BeginNextAsync() is { } length
                ? new LocalAnswer(call, length)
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
