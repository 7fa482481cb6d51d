using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Kv.Memory;
using Kv.Primitives;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Kv.Grpc;

/// <summary>A non-gRPC request and its response, over HTTP/1.1 or HTTP/2. Both bodies are pipes, so a handler can
/// stream in both directions at once. The response ends when the handler returns.</summary>
public sealed class PlainHttpCall
{
    // No check for stalled clients covers this wait, and the handler may hold memory meanwhile.
    private static readonly TimeSpan SmallBodyWaitMax = TimeSpan.FromSeconds(1);

    private readonly CallTransport _transport;
    private readonly CallBudget? _budget;
    private readonly TimeProvider _time;
    private Dictionary<string, StringValues>? _query;
    private Reservation? _memory;
    private Upload? _upload;
    private long _held;

    internal PlainHttpCall(CallTransport transport, CallBudget? budget, TimeProvider time)
    {
        _transport = transport;
        _budget = budget;
        _time = time;
    }

    public string Method => _transport.Request.Method;

    /// <summary>The decoded path, with a leading slash.</summary>
    public string Path => _transport.Request.Path;

    public string Protocol => _transport.Request.Protocol;

    public bool IsHttp2 => HttpProtocol.IsHttp2(Protocol);

    public bool IsTls => Features.Get<ITlsConnectionFeature>() is not null;

    public IHeaderDictionary RequestHeaders => _transport.Request.Headers;

    public PipeReader RequestBody => _transport.RequestBody.Reader;

    public int StatusCode
    {
        get => _transport.Response.StatusCode;
        set => _transport.Response.StatusCode = value;
    }

    /// <summary>Whether the status and headers have been sent.</summary>
    public bool HasStarted => _transport.Response.HasStarted;

    public IHeaderDictionary ResponseHeaders => _transport.Response.Headers;

    public PipeWriter ResponseBody => _transport.ResponseBody.Writer;

    /// <summary>Fires when the client disconnects.</summary>
    public CancellationToken CancellationToken => _transport.Lifetime.RequestAborted;

    /// <summary>Features of the connection, such as certificates and addresses.</summary>
    public IFeatureCollection Features => _transport.Features!;

    /// <summary>The memory of the response. It is released when the handler returns.</summary>
    public Reservation Memory => _memory ??= new Reservation(_transport.Memory.Copies, _transport.Memory.Budget);

    public EndPoint? RemoteEndPoint =>
        Features.Get<IHttpConnectionFeature>() is { RemoteIpAddress: { } address } connection
            ? new IPEndPoint(address, connection.RemotePort)
            : null;

    /// <summary>Returns the decoded values of a query parameter; empty if it is missing.</summary>
    public StringValues Query(string name)
    {
        _query ??= QueryHelpers.ParseQuery(_transport.Request.QueryString);
        return _query.GetValueOrDefault(name);
    }

    /// <summary>The whole body of the request; null if it is longer than the limit.</summary>
    public ValueTask<byte[]?> ReadBodyAsync(int maxBytes) => ReadBodyAsync(maxBytes, CancellationToken);

    private async ValueTask<byte[]?> ReadBodyAsync(int maxBytes, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReadResult read = await RequestBody.ReadAsync(cancellationToken);
            if (read.Buffer.Length > maxBytes)
                return null;
            if (read.IsCompleted)
            {
                byte[] body = read.Buffer.ToArray();
                RequestBody.AdvanceTo(read.Buffer.End);
                return body;
            }

            RequestBody.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>Waits briefly for the rest of a small body. Call it before a refusal that does not read the body.
    /// HTTP/2 resets a stream that is answered before its request has ended, and some versions of curl then show only
    /// the reset.</summary>
    public async ValueTask SkipSmallBodyAsync()
    {
        if (!IsHttp2 || RequestHeaders.ContentLength is not (> 0 and <= MemoryBudget.SmallBytes))
            return;
        using var patience = new LinkedTimeout(_time, CancellationToken);
        patience.CancelAfter(SmallBodyWaitMax);
        try
        {
            await ReadBodyAsync(MemoryBudget.SmallBytes, patience.Token);
        }
        catch (OperationCanceledException) when (!CancellationToken.IsCancellationRequested)
        {
            // The client gets the refusal and the reset.
        }
    }

    /// <summary>Reserves memory until it is released or the response ends. Returns false if the budget is exhausted;
    /// the request must then be rejected.</summary>
    public bool TryHold(long bytes)
    {
        if (_budget?.TryHold(bytes, _transport.Memory.Requests, isAlone: !IsHttp2) == false)
            return false;
        Interlocked.Add(ref _held, bytes);
        return true;
    }

    /// <summary>Counts the bytes so far of an incomplete request, until <see cref="EndUpload"/>. Returns false if the
    /// request must be rejected.</summary>
    public bool TryReceive(long bytes) => _budget is null || bytes <= MemoryBudget.SmallBytes
        || (_upload ??= new Upload(_budget, _transport.Memory, isAlone: !IsHttp2)).TryReceive(bytes, length: bytes);

    /// <returns>The bytes that stay reserved, as if by <see cref="TryHold"/>.</returns>
    public long EndUpload()
    {
        long bytes = Interlocked.Exchange(ref _upload, null)?.End() ?? 0;
        Interlocked.Add(ref _held, bytes);
        return bytes;
    }

    public void ReleaseBytes(long bytes)
    {
        Interlocked.Add(ref _held, -bytes);
        if (_budget is not null)
            _transport.Memory.Requests.Add(-bytes);
    }

    /// <summary>Reports that a part of the request has arrived, and whether the handler now waits for the rest.
    /// </summary>
    public void OnReceived(bool isIncomplete)
    {
        _transport.Slot?.CountStep();
        _transport.Slot?.WaitsForClient = isIncomplete;
    }

    public ValueTask WriteAsync(int statusCode, string contentType, string text) =>
        WriteAsync(statusCode, contentType, Encoding.UTF8.GetBytes(text));

    /// <summary>Writes a body that exists already. Reserve a large one in <see cref="Memory"/> before building it.
    /// </summary>
    public ValueTask WriteAsync(int statusCode, string contentType, ReadOnlyMemory<byte> body)
    {
        Memory.Settle(body.Length);
        return WriteAsync(statusCode, contentType, new Body(body), body.Length);
    }

    /// <summary>Writes a body in pieces, as fast as the client reads it.</summary>
    public ValueTask WriteAsync(int statusCode, string contentType, IByteSource body, long bytes)
    {
        StatusCode = statusCode;
        ResponseHeaders.ContentType = contentType;
        ResponseHeaders.ContentLength = bytes;
        return HttpMethods.IsHead(Method)
            ? default
            : PieceWriter.WriteAsync(
                body, bytes, ResponseBody, _transport.Memory, Timeout.InfiniteTimeSpan, CancellationToken);
    }

    /// <summary>Aborts the response, so that the client does not treat it as complete.</summary>
    public void Abort() => _transport.Reset();

    /// <summary>Releases the request's remaining reservations.</summary>
    internal void End()
    {
        EndUpload();
        ReleaseBytes(Volatile.Read(ref _held));
        _memory?.Release();
        _transport.Slot?.WaitsForClient = false;
    }

    private sealed class Body(ReadOnlyMemory<byte> bytes) : IByteSource
    {
        private ReadOnlyMemory<byte> _left = bytes;

        public int CopyTo(Span<byte> destination)
        {
            int count = Math.Min(_left.Length, destination.Length);
            _left.Span[..count].CopyTo(destination);
            _left = _left[count..];
            return count;
        }
    }
}
