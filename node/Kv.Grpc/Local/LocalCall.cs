using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Grpc.Wire;
using Microsoft.AspNetCore.Http;

namespace Kv.Grpc.Local;

/// <summary>The client side of an in-process call. If the call is cancelled or disposed, it throws
/// <see cref="OperationCanceledException"/>. Any other failure is an <see cref="RpcException"/>.</summary>
internal sealed class LocalCall<TRequest, TResponse>
    : IAsyncStreamReader<TResponse>, IClientStreamWriter<TRequest>, IDisposable
    where TRequest : class
    where TResponse : class
{
    // The pipes, the handler and the objects of both sides.
    private const int CallBytes = 16 * 1024;

    private readonly Method<TRequest, TResponse> _method;
    private readonly CallOrigin _origin;
    private readonly LocalExchange _exchange;
    private readonly CancellationToken _cancellationToken;
    private readonly CancellationTokenRegistration _giveUp;
    private readonly ReadingContext _reading = new();
    private TResponse? _current;
    private bool _isOver;
    private long _pieceBytesMax;

    public LocalCall(Method<TRequest, TResponse> method, in CallOptions options, CallOrigin origin)
    {
        _method = method;
        _exchange = new LocalExchange(method.FullName, HeadersOf(options), origin);
        _origin = origin;
        _cancellationToken = options.CancellationToken;
        _giveUp =
            _cancellationToken.UnsafeRegister(static exchange => ((LocalExchange)exchange!).CancelCall(), _exchange);
        origin.Slot?.Memory.Streams.Add(CallBytes);
    }

    public TResponse Current => _current ?? throw new InvalidOperationException("No current element is available.");

    public WriteOptions? WriteOptions { get; set; }

    public Status Status => _isOver
        ? _exchange.Outcome
        : throw new InvalidOperationException("Unable to get the status because the call is not complete.");

    /// <summary>Starts a call that has a single request message.</summary>
    public void StartSingle(CallApplication application, TRequest request)
    {
        _exchange.Requests.Write(Frame(request).Span);
        _exchange.Requests.Complete();
        Start(application);
    }

    public void Start(CallApplication application) => _ = _exchange.RunAsync(application);

    /// <summary>Reads the response of a call that must have exactly one.</summary>
    public async Task<TResponse> ReadOnlyAsync()
    {
        using (this)
        {
            TResponse? answer = await MoveNext(CancellationToken.None) ? Current : null;
            if (answer is null || await BeginNextAsync() is not null)
            {
                throw new RpcException(new Status(StatusCode.Internal,
                    "cardinality violation: expected exactly one response"));
            }

            return answer;
        }
    }

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration giveUp = cancellationToken.UnsafeRegister(
            static exchange => ((LocalExchange)exchange!).CancelCall(), _exchange);
        _current = null;
        _origin.Memory?.Release();
        while (!_isOver)
        {
            ReadResult read = await ReadAsync(cancellationToken);
            if (MessageFrame.TryReadLength(read.Buffer, Unlimited, out uint length))
                await ReserveAsync(length);
            if (MessageFrame.TryRead(read.Buffer, Unlimited, out MessageFrame frame))
            {
                _current = _reading.Deserialize(_method.ResponseMarshaller, frame.Payload);
                _exchange.Responses.AdvanceTo(frame.Payload.End);
                return true;
            }

            WaitForMore(read);
        }

        RequireSuccess();
        return false;
    }

    /// <summary>Waits for the start of the next response and returns its length, or null at the end of the stream.
    /// </summary>
    public async Task<long?> BeginNextAsync()
    {
        while (!_isOver)
        {
            ReadResult read = await ReadAsync(CancellationToken.None);
            if (MessageFrame.TryReadLength(read.Buffer, Unlimited, out uint length))
            {
                Take(read.Buffer.GetPosition(MessageFrame.PrefixBytes));
                return length;
            }

            WaitForMore(read);
        }

        RequireSuccess();
        return null;
    }

    /// <summary>Returns at least the wanted number of bytes of the current response. The caller must then consume the
    /// bytes that it used.</summary>
    public async ValueTask<ReadOnlySequence<byte>> ReadSomeAsync(long requested)
    {
        _pieceBytesMax = Math.Max(_pieceBytesMax, requested); // the reader keeps its buffer
        await ReserveAsync(_pieceBytesMax);
        while (true)
        {
            ReadResult read = await ReadAsync(CancellationToken.None);
            if (read.Buffer.Length >= requested)
                return read.Buffer;
            WaitForMore(read);
            if (_isOver)
                throw new RpcException(new Status(StatusCode.Internal, "the response was truncated"));
        }
    }

    public void Take(SequencePosition end) => _exchange.Responses.AdvanceTo(end);

    public Task WriteAsync(TRequest message) => WriteAsync(message, CancellationToken.None);

    /// <summary>Completes when there is buffer space for more. If the handler has stopped reading, the message is
    /// dropped and the call's status gives the reason.</summary>
    public async Task WriteAsync(TRequest message, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration giveUp = cancellationToken.UnsafeRegister(
            static exchange => ((LocalExchange)exchange!).CancelCall(), _exchange);
        await _exchange.Requests.WriteAsync(Frame(message), _exchange.RequestAborted);
    }

    public Task CompleteAsync() => _exchange.Requests.CompleteAsync().AsTask();

    /// <summary>Cancels the call if it is still running. Must not be called during a read.</summary>
    public void Dispose()
    {
        _giveUp.Dispose();
        if (_isOver)
            return;
        _exchange.CancelCall();
        End();
    }

    private static MessageLimits Unlimited => new(int.MaxValue, MayBeCompressed: false);

    private static IHeaderDictionary HeadersOf(in CallOptions options)
    {
        IHeaderDictionary headers = new HeaderDictionary();
        headers.ContentType = "application/grpc";
        foreach (Metadata.Entry entry in options.Headers ?? [])
            headers.Append(entry.Key, MetadataText.ToText(entry));
        if (options.Deadline is { } deadline && deadline != DateTime.MaxValue)
            headers.GrpcTimeout = TimeoutText.Format(deadline - TimeProvider.System.GetUtcNow().UtcDateTime);
        return headers;
    }

    private ReadOnlyMemory<byte> Frame(TRequest message) =>
        ClientFrame.Of(_method.RequestMarshaller, message);

    private async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _exchange.Responses.ReadAsync(_exchange.RequestAborted);
        }
        catch (IOException broken)
        {
            End();
            throw new RpcException(new Status(StatusCode.Internal, broken.Message));
        }
        catch (OperationCanceledException)
        {
            End();
            cancellationToken.ThrowIfCancellationRequested();
            _cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }

    private void WaitForMore(in ReadResult read)
    {
        _exchange.Responses.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        if (read.IsCompleted)
            End();
    }

    private void RequireSuccess()
    {
        Status outcome = _exchange.Outcome;
        if (outcome.StatusCode != StatusCode.OK)
            throw new RpcException(outcome);
    }

    private async ValueTask ReserveAsync(long responseBytes)
    {
        if (_origin.Memory is { } memory
            && !await memory.TryResizeAsync(responseBytes * _origin.Copies, _exchange.RequestAborted))
        {
            _exchange.RequestAborted.ThrowIfCancellationRequested();
            throw new RpcException(new Status(
                StatusCode.ResourceExhausted, $"a response of {responseBytes} bytes does not fit into the memory"));
        }
    }

    // Completing the reader unblocks a handler that is waiting for buffer space.
    private void End()
    {
        if (!_isOver)
            _origin.Slot?.Memory.Streams.Add(-CallBytes);
        _isOver = true;
        _exchange.Responses.Complete();
    }
}
