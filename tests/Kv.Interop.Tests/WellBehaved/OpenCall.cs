using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>A gRPC call in progress. Unlike <see cref="RawStream"/>, it reads only on demand, and it can read a message
/// in pieces, so thousands of large responses need little memory. Disposing an unfinished call resets its stream.
/// </summary>
public sealed class OpenCall : IDisposable
{
    private const int PieceBytes = 16 * 1024;

    private readonly CancellationTokenSource _disposed = new();
    private readonly HttpContent _request;
    private readonly Task<HttpResponseMessage> _response;

    internal OpenCall(HttpClient client, string method, HttpContent request)
    {
        _request = request;
        _response = client.SendAsync(
            RawGrpc.Request("/etcdserverpb." + method, request, metadata: null),
            HttpCompletionOption.ResponseHeadersRead,
            _disposed.Token);
    }

    /// <summary>Sends a message. If the call has ended, the next read reports the reason.</summary>
    public async Task SendAsync(IMessage message, CancellationToken cancellationToken)
    {
        Task sent = ((OpenRequestBody)_request).WriteAsync(RawGrpc.Frame(message.ToByteArray()));
        await Task.WhenAny(sent, _response).WaitAsync(cancellationToken);
        if (!_response.IsFaulted)
            await Task.WhenAny(sent).WaitAsync(cancellationToken);
    }

    public void HalfClose() => (_request as OpenRequestBody)?.Close();

    /// <summary>Reads the next message. If the call ends instead, throws <see cref="ApiException"/>.</summary>
    public async Task<T> ReadAsync<T>(CancellationToken cancellationToken)
        where T : IMessage<T>, new()
    {
        Stream body = await BodyAsync(cancellationToken);
        byte[] bytes = new byte[await ReadLengthAsync(body, cancellationToken)];
        await body.ReadExactlyAsync(bytes, cancellationToken);
        var message = new T();
        message.MergeFrom(bytes);
        return message;
    }

    /// <summary>Reads the next message without keeping it, checks its last bytes, and returns its length.</summary>
    public async Task<int> SkimAsync(ReadOnlyMemory<byte> ending, CancellationToken cancellationToken)
    {
        Stream body = await BodyAsync(cancellationToken);
        int length = await ReadLengthAsync(body, cancellationToken);
        Assert.InRange(length, ending.Length, int.MaxValue);
        byte[] piece = new byte[PieceBytes];
        for (int left = length - ending.Length; left > 0; left -= PieceBytes)
            await body.ReadExactlyAsync(piece, 0, Math.Min(left, PieceBytes), cancellationToken);
        for (int at = 0; at < ending.Length; at += PieceBytes)
        {
            int count = Math.Min(ending.Length - at, PieceBytes);
            await body.ReadExactlyAsync(piece, 0, count, cancellationToken);
            Assert.True(ending.Span.Slice(at, count).SequenceEqual(piece.AsSpan(0, count)), "The bytes are wrong.");
        }

        return length;
    }

    /// <summary>Waits for the status. No message may come before it.</summary>
    public async Task<RawAnswer> ReadEndAsync(CancellationToken cancellationToken)
    {
        Assert.Null(await RawGrpc.ReadFrameAsync(await BodyAsync(cancellationToken), cancellationToken));
        return RawGrpc.Ended(await _response, []);
    }

    public void Dispose()
    {
        if (_response.IsCompletedSuccessfully)
            _response.Result.Dispose();
        else
            _disposed.Cancel();
        HalfClose();
        _disposed.Dispose();
    }

    private async Task<Stream> BodyAsync(CancellationToken cancellationToken) =>
        await (await _response.WaitAsync(cancellationToken)).Content.ReadAsStreamAsync(cancellationToken);

    private async Task<int> ReadLengthAsync(Stream body, CancellationToken cancellationToken)
    {
        byte[] header = new byte[5];
        if (await body.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false, cancellationToken)
            == header.Length)
        {
            return BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(1));
        }

        RawAnswer end = RawGrpc.Ended(await _response, []);
        throw new ApiException(end.Code, end.Detail);
    }
}
