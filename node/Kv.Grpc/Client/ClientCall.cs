using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Grpc.Wire;

namespace Kv.Grpc.Client;

/// <summary>The client side of one call. The server, the connection, the deadline or the caller can end it. The first
/// of them sets the status, and all pending operations fail with that status.</summary>
internal sealed class ClientCall<TRequest, TResponse> : IAsyncStreamReader<TResponse>, IDisposable
    where TRequest : class
    where TResponse : class
{
    private readonly GrpcChannel _channel;
    private readonly Method<TRequest, TResponse> _method;
    private readonly CallRequest _request;
    private readonly CallLifetime _lifetime;
    private readonly ReadingContext _reading = new();
    private readonly TaskCompletionSource<Metadata> _headers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private StreamingContent? _streaming;
    private Task<CallResponse> _response = null!;
    private CallResponse? _opened;
    private TResponse? _current;

    public ClientCall(GrpcChannel channel, Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        _channel = channel;
        _method = method;
        _request = new CallRequest(channel, method.FullName, host, options);
        _lifetime = new CallLifetime(options, channel.Options.ThrowOperationCanceledOnCancellation, channel.Closed);
    }

    public Task<Metadata> ResponseHeaders => _headers.Task;

    public Status Status => _lifetime.Outcome?.Status
        ?? throw new InvalidOperationException("Unable to get the status because the call is not complete.");

    public Metadata Trailers => _lifetime.Outcome?.Trailers
        ?? throw new InvalidOperationException("Can't get the call trailers because the call has not completed.");

    public TResponse Current => _current ?? throw new InvalidOperationException("No current element is available.");

    public void StartSingle(TRequest request)
    {
        ReadOnlyMemory<byte>? frame = null;
        Start(() => new SingleContent(frame ??= Frame(request, compresses: true)));
    }

    public ClientRequestStream<TRequest, TResponse> StartStreaming()
    {
        _streaming = new StreamingContent();
        Start(() => _streaming);
        return new ClientRequestStream<TRequest, TResponse>(this, _streaming);
    }

    public ReadOnlyMemory<byte> Frame(TRequest message, bool compresses) => ClientFrame.Of(
        _method.RequestMarshaller,
        message,
        compresses && _request.Compresses,
        _channel.Options.MaxSendMessageSize);

    /// <summary>Reads the response of a call that must have exactly one.</summary>
    public async Task<TResponse> ReadOnlyAsync()
    {
        (bool isThere, TResponse? message) = await ReadAsync(CancellationToken.None);
        if (isThere && (await ReadAsync(CancellationToken.None)).IsThere)
        {
            throw Fail(new RpcException(new Status(
                StatusCode.Internal,
                "cardinality violation: received more than one response message for a call that takes one")));
        }

        if (message is null)
        {
            // The server sent OK without a message. The OK status is already recorded, so only the exception reports
            // the error.
            throw new RpcException(
                new Status(StatusCode.Internal, "cardinality violation: received no response message"),
                Trailers);
        }

        return message;
    }

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        (bool isThere, _current) = await ReadAsync(cancellationToken);
        return isThere;
    }

    /// <summary>Returns the exception for a failed write, without ending the call. A server that ends a call early may
    /// close the request stream first, and its status must remain readable.</summary>
    public Exception FailedWrite(Exception fault) => _lifetime.Outcome switch
    {
        null => new RpcException(_lifetime.Judge(fault)),
        { Status.StatusCode: StatusCode.OK } =>
            new InvalidOperationException("Can't write the message because the call is complete."),
        _ => _lifetime.ToException(),
    };

    public void Dispose()
    {
        if (_lifetime.TryEnd(new Status(StatusCode.Cancelled, "gRPC call disposed."), []))
            Close();
    }

    private void Start(Func<HttpContent> content)
    {
        _response = SendAsync(content);

        // Mark these tasks' exceptions as observed. The caller gets the same error from the operation that it awaits.
        _response.ContinueWith(static task => _ = task.Exception, TaskScheduler.Default);
        _headers.Task.ContinueWith(static task => _ = task.Exception, TaskScheduler.Default);
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever fails becomes the status of this call.")]
    private async Task<CallResponse> SendAsync(Func<HttpContent> content)
    {
        CancellationToken given = _lifetime.CallCancelled;
        HttpResponseMessage? http = null;
        try
        {
            await _request.PrepareAsync(given);
            http = await _channel.EndPoints.SendAsync(
                address => _request.Make(address, content(), _lifetime.Remaining),
                _request.Path,
                _lifetime.WaitsForReady,
                given);
            CallResponse response = await CallResponse.OpenAsync(
                http,
                _channel.Options.MaxReceiveMessageSize,
                given);
            Volatile.Write(ref _opened, response);
            Interlocked.MemoryBarrier();
            given.ThrowIfCancellationRequested(); // Close may have run too early to dispose of the response
            _headers.TrySetResult(response.Headers);
            return response;
        }
        catch (Exception fault)
        {
            http?.Dispose();
            throw Fail(fault);
        }
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever fails becomes the status of this call.")]
    private async ValueTask<(bool IsThere, TResponse? Message)> ReadAsync(CancellationToken cancelled)
    {
        using CancellationTokenRegistration giveUp = cancelled.UnsafeRegister(
            static lifetime => ((CallLifetime)lifetime!).CancelCall(),
            _lifetime);
        CallResponse response = await _response;
        (bool IsThere, TResponse? Message) read;
        try
        {
            read = await response.ReadAsync(_method.ResponseMarshaller, _reading, _lifetime.CallCancelled);
        }
        catch (Exception fault)
        {
            throw Fail(fault);
        }

        if (read.IsThere)
            return read;
        (Status status, Metadata trailers) = response.Outcome;
        if (_lifetime.TryEnd(status, trailers))
            Close();
        Status final = Status;
        return final.StatusCode == StatusCode.OK ? read : throw _lifetime.ToException();
    }

    private Exception Fail(Exception fault)
    {
        if (_lifetime.TryEnd(_lifetime.Judge(fault), (fault as RpcException)?.Trailers ?? []))
            Close();
        return _lifetime.ToException();
    }

    private void Close()
    {
        _streaming?.Abandon();
        _lifetime.Dispose();
        _headers.TrySetException(_lifetime.ToException());
        Interlocked.MemoryBarrier();
        Volatile.Read(ref _opened)?.Dispose();
    }
}
