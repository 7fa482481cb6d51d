using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Grpc.Wire;
using Kv.Memory;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Kv.Grpc;

/// <summary>The server side of one call. Unary calls and raw streams reuse these objects, so a handler must not use one
/// after its call has ended.</summary>
public sealed class GrpcCall : ServerCallContext
{
    private static readonly StringValues ContentType = MessageFrame.ContentType;

    private readonly CallCancellation _cancellation;
    private ICallObserver? _observer;
    private Metadata? _requestHeaders;
    private Metadata? _responseTrailers;
    private Status _status;
    private Status? _endedWith;
    private WriteOptions? _writeOptions;
    private Action? _resume;
    private CallBudget? _budget;
    private Reservation? _memory;
    private Reservation? _copies;
    private long _parsedBytes;

    internal GrpcCall(TimeProvider time) => _cancellation = new CallCancellation(time);

    /// <summary>Whether the client has set a deadline.</summary>
    public bool HasDeadline => _cancellation.HasDeadline;

    /// <summary>Whether the client has given the call up. This is cheaper than the cancellation token, and known
    /// sooner.</summary>
    public bool IsAbandoned => Transport.Features is IResumableStream { IsGone: true };

    /// <summary>Whether the requests have ended by a cancellation; see <see cref="EndRequestsOn"/>.</summary>
    public bool AreRequestsCancelled => Requests.IsCancelled;

    /// <summary>The status of a call that ends because it was cancelled, or its deadline has passed.</summary>
    public Status CancelledStatus => _cancellation.IsDeadlineOver
        ? new Status(StatusCode.DeadlineExceeded, "context deadline exceeded")
        : new Status(StatusCode.Cancelled, "context canceled");

    /// <summary>An object that stands for the client's connection, or null if there is none.</summary>
    public object? Connection => Transport.Payer;

    /// <summary>Whether the call was made in this process, as the JSON gateway does.</summary>
    public bool IsLocal => Transport.Slot is null;

    /// <summary>The login that the maker of an in-process call has already verified.</summary>
    public object? InheritedLogin => IsLocal ? Transport.Features!.Get<CallOrigin>()?.Login : null;

    /// <summary>The memory of the client's connection.</summary>
    public MemoryAccount Account => Transport.Memory;

    /// <summary>The memory of the call's response. It is released when the handler returns.</summary>
    public Reservation Memory => _memory ??= new Reservation(Account.Responses, Account.Budget);

    /// <summary>The method being called.</summary>
    public GrpcMethod Called => Entry!.Method;

    /// <summary>When the call began, as a <see cref="Stopwatch"/> timestamp; 0 if the server has no observer.
    /// </summary>
    public long BegunAt { get; private set; }

    /// <summary>When the call's work finished. A handler that knows the time sets this before it responds, which saves
    /// the observer a clock read.</summary>
    public long DoneAt { get; set; }

    /// <summary>The call's trace span, if the observer has started one.</summary>
    public Activity? Span { get; set; }

    /// <summary>The object that a parked call waited for. Set when the handler runs again after the wait.</summary>
    public object? WaitedFor { get; internal set; }

    /// <summary>Whether the handler was started on the thread that reads its connection.
    /// It must leave that thread before it does anything slow.</summary>
    public bool IsOnReader { get; internal set; }

    public ClientIdentity Client => Transport.Client;

    /// <summary>The user, once the handler has authenticated one.</summary>
    public string? UserName { get; set; }

    /// <summary>Whether the observer wants <see cref="Request"/> and <see cref="Response"/>.</summary>
    public bool KeepsMessages { get; set; }

    /// <summary>The only request of a typed method, or what a raw handler has noted of it.</summary>
    public object? Request { get; set; }

    /// <summary>The only response of a typed method.</summary>
    public object? Response { get; internal set; }

    /// <summary>The total size of the messages received so far.</summary>
    public long ReceivedBytes { get; private set; }

    /// <summary>The total size of the messages sent so far.</summary>
    public long SentBytes { get; private set; }

    /// <summary>A sentinel task that means the call was parked in <see cref="WaitingCalls"/>. Code that receives it
    /// must not touch the call again, because another thread may already be handling it.</summary>
    internal static Task Waiting { get; } = new Task(static () => { });

    /// <summary>The handler of the call.</summary>
    internal MethodEntry? Entry { get; private set; }

    internal CallTransport Transport { get; } = new();

    internal RequestReader Requests { get; } = new();

    internal MessageWriter Reply { get; } = new();

    internal CallReservation Share { get; } = new();

    /// <summary>Whether the call's completion is being awaited. Such a call cannot be parked in
    /// <see cref="WaitingCalls"/>.</summary>
    internal bool IsAwaited { get; set; }

    /// <summary>The memory of the last response that the handler got from an in-process call.</summary>
    internal Reservation Copies => _copies ??= new Reservation(Account.Copies, Account.Budget);

    /// <summary>The token for waiting on the client. An HTTP/2 stream ends such waits itself when it is reset, so the
    /// token is needed only if the server can cancel the call too. A token that fires costs a thread switch.</summary>
    internal CancellationToken TokenForTransportWaits =>
        Transport.Features is IResumableStream && !_cancellation.CanServerCancel ? default : CancellationToken;

    protected override string MethodCore => Transport.Request.Path;

    protected override string HostCore => Transport.Request.Headers.Host.ToString();

    protected override string PeerCore => CallPeer.Name(Transport.Features!);

    protected override DateTime DeadlineCore => _cancellation.Deadline;

    protected override Metadata RequestHeadersCore => _requestHeaders ??= CallHeaders.Read(Transport.Request.Headers);

    protected override CancellationToken CancellationTokenCore => _cancellation.Token(Transport);

    protected override Metadata ResponseTrailersCore => _responseTrailers ??= [];

    protected override Status StatusCore
    {
        get => _status;
        set => _status = value;
    }

    protected override WriteOptions? WriteOptionsCore
    {
        get => _writeOptions;
        set => _writeOptions = value;
    }

    protected override AuthContext AuthContextCore => Transport.Peer;

    /// <summary>Looks up one header without converting all headers to metadata.</summary>
    public bool TryGetHeader(string name, out StringValues value) =>
        Transport.Request.Headers.TryGetValue(name, out value);

    /// <summary>Prepares the call for its handler. If the headers are invalid, ends the call and returns false.
    /// </summary>
    internal bool TryBegin(MethodEntry entry, GrpcServerOptions options)
    {
        Entry = entry;
        _budget = options.Budget;
        _observer = options.Observer;
        BegunAt = _observer is null ? 0 : Stopwatch.GetTimestamp();
        DoneAt = 0;
        Span = null;
        IsAwaited = false;
        ReceivedBytes = 0;
        SentBytes = 0;
        _requestHeaders = null;
        _responseTrailers = null;
        _status = Status.DefaultSuccess;
        _endedWith = null;
        _writeOptions = null;
        Called.Counts.CountStarted();

        IHeaderDictionary headers = Transport.Request.Headers;
        Transport.Response.Headers.ContentType = ContentType;
        Reply.Start(Transport, compresses: false, options.ResponseStallTimeout);
        _cancellation.Begin(timeout: null);

        StringValues timeout = headers.GrpcTimeout;
        if (timeout.Count != 0)
        {
            if (!TimeoutText.TryParse(timeout.ToString(), out TimeSpan given))
            {
                Transport.Response.StatusCode = StatusCodes.Status400BadRequest;
                End(new Status(StatusCode.Internal, $"malformed grpc-timeout: {timeout}"));
                return false;
            }

            _cancellation.Begin(given);
        }

        bool isGzip = false;
        StringValues encoding = headers.GrpcEncoding;
        if (encoding.Count != 0 && !TryUseEncoding(encoding.ToString(), options.ResponseStallTimeout, out isGzip))
            return false;

        Requests.Start(
            Transport.RequestBody.Reader, new MessageLimits(options.ReceiveMaxBytes, isGzip), options.Budget, Share);
        if (_observer?.OnBegun(this) is not { } requested || requested.StatusCode == StatusCode.OK)
            return true;
        End(requested);
        return false;
    }

    /// <summary>Enables <see cref="EndWith"/>. An observer calls this when the call begins, and may end the call until
    /// it is notified of the call's end.</summary>
    public void AllowEnding() => _cancellation.Allow(Transport);

    /// <summary>Cancels the handler and ends the call with the given status, regardless of what the handler returns.
    /// Thread-safe.</summary>
    public void EndWith(Status status)
    {
        _endedWith = status;
        _cancellation.Cancel();
    }

    /// <summary>Lets the stream of requests end, instead of throwing, when the client resets it or the token fires.
    /// Clients end most streams that way, and the exceptions would cost more than the rest of a short call. Read
    /// without a token, and test <see cref="AreRequestsCancelled"/> at the end.</summary>
    public CancellationTokenRegistration EndRequestsOn(CancellationToken cancellationToken)
    {
        (Transport.Features as IResumableStream)?.CancelReadOnReset();
        return Requests.EndOn(cancellationToken);
    }

    /// <summary>Sets the size of <see cref="Memory"/>, and waits for room if necessary.</summary>
    /// <returns>False if the call <see cref="IsAbandoned"/>, or the heap cannot hold so much. The second counts as a
    /// rejection.</returns>
    public async ValueTask<bool> TryReserveAsync(long bytes)
    {
        if (Memory.TryResize(bytes))
            return true;
        Share.Leave();
        if (await Memory.TryResizeAsync(bytes, CancellationToken))
            return !IsAbandoned; // a closed connection cancels its calls only a batch at a time
        if (IsAbandoned)
            return false;
        CancellationToken.ThrowIfCancellationRequested();
        _budget?.CountRefusal(CallLimit.Bytes);
        return false;
    }

    /// <summary>Like <see cref="TryReserveAsync"/>, but throws the rejection.</summary>
    public async ValueTask ReserveAsync(long bytes)
    {
        if (!await TryReserveAsync(bytes))
            throw IsAbandoned ? Gone() : Refusal();
    }

    /// <summary>Appends bytes to a message whose length has been declared, as fast as the client reads them.</summary>
    /// <param name="isPinning">Whether the source pins pages of the database. The call then ends if the client stalls.
    /// </param>
    /// <returns>False if the call was cancelled, or its client has disconnected.</returns>
    public ValueTask<bool> TryWriteAsync(IByteSource source, long bytes, bool isPinning)
    {
        Share.Leave();
        return Reply.TryWriteAsync(source, bytes, isPinning, CancellationToken);
    }

    /// <summary>Like <see cref="TryWriteAsync"/>, but copies few bytes at once, and throws
    /// <see cref="OperationCanceledException"/>.</summary>
    public async ValueTask WriteAsync(IByteSource source, long bytes, bool isPinning)
    {
        if (Reply.MayCopy(bytes))
            source.WriteTo(Reply, bytes);
        else if (!await TryWriteAsync(source, bytes, isPinning))
            throw Gone();
    }

    /// <summary>Parks the call until an event of its own, as <see cref="WaitingCalls"/> does for a shared one. Unlike
    /// awaiting, this allocates nothing. The second run may be on the thread of the event, and must be short.</summary>
    /// <returns>The action that runs the handler again, or null if the handler must await the event itself.</returns>
    public Action? TryPark(object what)
    {
        if (IsAwaited || Transport.Features is not IResumableStream)
            return null;
        WaitedFor = what;
        return _resume ??= Resume;
    }

    /// <summary>Reads the next request of a <see cref="RawDuplexMethod"/>. Returns null when the client has ended or
    /// cancelled the stream. The bytes are valid until <see cref="ReleaseRequest"/>.</summary>
    public ValueTask<ReadOnlySequence<byte>?> ReadNextAsync() => Requests.ReadNextAsync(CancellationToken.None);

    /// <summary>Counts the request that <see cref="ReadNextAsync"/> has returned, and frees its buffer.</summary>
    public void ReleaseRequest()
    {
        CountReceived(Requests.Message.Length);
        Requests.Release();
    }

    /// <summary>Starts a response of a streaming method, bypassing Grpc.AspNetCore. Write exactly this many bytes, then
    /// await <see cref="SendAsync"/>.</summary>
    public MessageWriter BeginMessage(long bytes)
    {
        Reply.DeclareLength(bytes);
        return Reply;
    }

    /// <summary>Sends the message, and waits until the client can accept more or the call is cancelled.</summary>
    public ValueTask<FlushResult> SendAsync()
    {
        FinishReply();
        return FlushAsync(TokenForTransportWaits);
    }

    internal async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken)
    {
        FlushResult flushed = await Transport.ResponseBody.Writer.FlushAsync(cancellationToken);
        return flushed.IsCompleted ? throw Gone() : flushed;
    }

    /// <summary>Reserves the memory of a parsed request, which lives as long as the call.</summary>
    internal void HoldParsed(long bytes)
    {
        if (!Account.Streams.TryReserve(bytes))
        {
            _budget?.CountRefusal(CallLimit.ConnectionBytes);
            throw Refusal();
        }

        _parsedBytes += bytes;
    }

    internal void ReleaseMemory()
    {
        _memory?.Release();
        _copies?.Release();
        if (_parsedBytes != 0)
            Account.Streams.Add(-_parsedBytes);
        _parsedBytes = 0;
    }

    internal void CountReceived(long bytes)
    {
        ReceivedBytes += bytes;
        Called.Counts.CountReceived(bytes);
    }

    /// <summary>Completes the message in <see cref="Reply"/>. The next flush sends it.</summary>
    internal void FinishReply()
    {
        long bytes = Reply.Finish();
        SentBytes += bytes;
        Called.Counts.CountSent(bytes);
        if (Entry!.IsStreaming)
            _observer?.OnSent(this, bytes);
    }

    /// <summary>Ends the call and discards any unfinished reply.</summary>
    internal void Finish(in Status status)
    {
        if (Reply.TryAbandon())
        {
            End(_endedWith ?? status);
        }
        else
        {
            Transport.Reset();
            Close(status);
        }
    }

    /// <summary>Ends the call with the status that corresponds to an exception.</summary>
    /// <returns>The exception if it is an unexpected failure of the handler; otherwise null.</returns>
    internal Exception? Fail(Exception fault)
    {
        bool isAnswer = TryMapToStatus(fault, out Status status);
        if (fault is RpcException { Trailers.Count: > 0 } thrown)
        {
            foreach (Metadata.Entry entry in thrown.Trailers)
                ResponseTrailers.Add(entry);
        }

        Finish(status);
        return isAnswer ? null : fault;
    }

    protected override async Task WriteResponseHeadersAsyncCore(Metadata responseHeaders)
    {
        CallHeaders.Write(responseHeaders, Transport.Response.Headers);
        await Transport.ResponseBody.StartAsync();
        await Transport.ResponseBody.Writer.FlushAsync();
    }

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("Pass the deadline and the cancellation token to child calls explicitly.");

    /// <summary>Writes the status to the trailers, or to the headers if nothing has been sent yet.</summary>
    private void End(in Status status)
    {
        IHeaderDictionary target = Reply.HasSent || Transport.Response.HasStarted
            ? Transport.Trailers!.Trailers
            : Transport.Response.Headers;
        target.GrpcStatus = StatusText.OfCode(status.StatusCode);

        // Go's server always sends both fields, and a client with a gRPC layer of its own may expect exactly that.
        target.GrpcMessage = status.Detail is { Length: > 0 } detail ? StatusText.Encode(detail) : "";
        if (_responseTrailers is not null)
            CallHeaders.Write(_responseTrailers, target);

        Close(status);
    }

    private OperationCanceledException Gone() => new("The client disconnected.", CancellationToken);

    private RpcException Refusal() => new(_budget?.Refusal ?? new(StatusCode.ResourceExhausted, "out of memory"));

    private void Resume() => ((IResumableStream)Transport.Features!).Resume();

    private void Close(in Status status)
    {
        Called.Counts.CountHandled(status.StatusCode);
        _observer?.OnEnded(this, status);
        (UserName, Request, Response) = (null, null, null);
        _cancellation.End();
    }

    private bool TryMapToStatus(Exception fault, out Status status)
    {
        status = fault switch
        {
            RpcException thrown => thrown.Status,
            BadHttpRequestException bad => new Status(StatusCode.Internal, bad.Message),
            Kv.Wire.IUnavailableFault failed => new Status(StatusCode.Unavailable, failed.ClientText),
            _ when fault is OperationCanceledException || _cancellation.IsDeadlineOver => CancelledStatus,
            _ => new Status(StatusCode.Unknown, "Exception was thrown by handler."),
        };
        return fault is RpcException || status.StatusCode is not (StatusCode.Unknown or StatusCode.Unavailable);
    }

    private bool TryUseEncoding(string name, TimeSpan timeout, out bool isGzip)
    {
        isGzip = name == Gzip.Name;
        if (isGzip)
        {
            // A gzip request gets a gzip response, as in grpc-go.
            Transport.Response.Headers.GrpcEncoding = Gzip.Name;
            Reply.Start(Transport, compresses: true, timeout);
            return true;
        }

        if (name is "identity" or "")
            return true;
        Transport.Response.Headers.GrpcAcceptEncoding = Gzip.Name;
        End(new Status(
            StatusCode.Unimplemented,
            $"grpc: Decompressor is not installed for grpc-encoding \"{name}\""));
        return false;
    }
}
