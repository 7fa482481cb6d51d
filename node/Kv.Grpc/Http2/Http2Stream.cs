using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc.Http2;

/// <summary>Notifications about a stream from the application to the connection.</summary>
[Flags]
internal enum StreamSignals
{
    None = 0,

    /// <summary>Part of the request has been read, so the client may send more.</summary>
    HasRead = 1,

    /// <summary>The headers and the body written so far are ready to send.</summary>
    HasWritten = 2,

    /// <summary>The stream must be reset.</summary>
    Resets = 4,

    /// <summary>The response is complete, and the application is done with the stream.</summary>
    HasEnded = 8,
}

/// <summary>One request and its response, exposed as ASP.NET Core features. The application and the connection's I/O
/// loop both use it; section comments show which members belong to which. The object is reused when both are done with
/// it.</summary>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly",
    Justification = "An awaiter that is kept is asked once, after it has said that it is done.")]
internal sealed class Http2Stream : FeatureCollection, IHostContextContainer<GrpcCall>, IRequestBodyPipeFeature,
    IHttpResponseBodyFeature, IHttpResponseTrailersFeature, IHttpRequestLifetimeFeature, IHttpResetFeature,
    IResumableStream
{
    // The writer's continuation only raises a signal, so it needs no thread of its own.
    private static readonly PipeOptions RequestOptions = new(
        BlockPool.Instance,
        writerScheduler: PipeScheduler.Inline,
        pauseWriterThreshold: 1,
        resumeWriterThreshold: 1,
        useSynchronizationContext: false);

    private static readonly PipeOptions ResponseOptions = new(
        BlockPool.Instance, pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly RequestBody _request;
    private readonly HttpRequestFeature _requestFeature;
    private readonly Answer _answer;
    private readonly Lock _lock = new();
    private readonly Action _onAnswered;
    private readonly Action _onRead;
    private CancellationTokenSource? _aborted;
    private volatile bool _isGone;
    private volatile bool _isReset;
    private int _signals;
    private bool _isSeen;
    private bool _isShowing;
    private GrpcCall? _call;
    private GrpcCall? _reusableCall;
    private int _callBytes;
    private Task _answering = Task.CompletedTask;

    public Http2Stream(Http2Connection connection)
        : base(connection.Features)
    {
        Connection = connection;
        _request = new RequestBody(RequestOptions);
        Response = new ResponseBody(this, ResponseOptions);
        _requestFeature = new HttpRequestFeature { Protocol = HttpProtocol.Http2, Headers = RequestHeaders };
        _answer = new Answer { Headers = ResponseHeaders };
        _onAnswered = () => Connection.OnAnswered(this, _call!, _answering, _callBytes);
        _onRead = () => Connection.Signal(this, StreamSignals.HasRead);
        Set<IHttpRequestFeature>(_requestFeature);
        Set<IHttpResponseFeature>(_answer);
        Set<IRequestBodyPipeFeature>(this);
        Set<IHttpResponseBodyFeature>(this);
        Set<IHttpResponseTrailersFeature>(this);
        Set<IHttpRequestLifetimeFeature>(this);
        Set<IHttpResetFeature>(this);
    }

    public Http2Connection Connection { get; }

    object IResumableStream.Connection => Connection;

    public bool IsGone => _isGone || Connection.IsOver;

    public GrpcCall? HostContext { get; set; }

    public HeaderList RequestHeaders { get; } = [];

    public HeaderList ResponseHeaders { get; } = [];

    public HeaderList TrailerList { get; } = [];

    IHeaderDictionary IHttpResponseTrailersFeature.Trailers
    {
        get => TrailerList;
        set => throw new NotSupportedException();
    }

    public PipeReader Reader => _request;

    public PipeWriter Writer => Response;

    public Stream Stream => Response.AsStream();

    public ResponseBody Response { get; }

    public int StatusCode
    {
        get => _answer.StatusCode;
        set => _answer.StatusCode = value;
    }

    public bool HasStarted
    {
        get => _answer.IsStarted;
        set => _answer.IsStarted = value;
    }

    /// <summary>The HTTP/2 error code with which the application resets the stream.</summary>
    public int ResetCode { get; private set; }

    /// <summary>Whether the application has reset the stream. The I/O loop may not have the signal yet.</summary>
    public bool IsReset => _isReset;

    public CancellationToken RequestAborted
    {
        get
        {
            lock (_lock)
            {
                _aborted ??= new CancellationTokenSource();
                if (_isGone)
                    _aborted.Cancel();
                return _aborted.Token;
            }
        }
        set => throw new NotSupportedException();
    }

    // The members below are used only by the connection's I/O loop.

    public int Slot { get; private set; }

    public int Id { get; private set; }

    public string? Method
    {
        get => _requestFeature.Method;
        set => _requestFeature.Method = value!;
    }

    /// <summary>The raw request target, including the query.</summary>
    public string? Target { get; set; }

    public string Scheme
    {
        set => _requestFeature.Scheme = value;
    }

    public int HeaderBytes { get; set; }

    public bool HasTooManyHeaders { get; set; }

    /// <summary>Request bytes for which flow-control credit has not been returned yet.</summary>
    public int Owed { get; private set; }

    public bool IsRequestWhole { get; private set; }

    /// <summary>Whether the response has been given to nghttp2, which then asks for its body.</summary>
    public bool IsSubmitted { get; set; }

    /// <summary>Whether nghttp2 waits for more of the body.</summary>
    public bool IsDeferred { get; set; }

    /// <summary>Whether the stream goes to the application, which will then signal its end.</summary>
    public bool IsBegun { get; set; }

    /// <summary>Whether the application is done with the stream.</summary>
    public bool HasEnded { get; set; }

    /// <summary>What <see cref="SessionMemory"/> releases when the client and the handler are both done.</summary>
    public int ChargedBytes { get; set; }

    /// <summary>What the stream has pulled in its current turn; see <see cref="SendTurns"/>.</summary>
    public int TurnBytes { get; set; }

    /// <summary>Whether a stall check has reset the stream.</summary>
    public bool IsTimedOut { get; set; }

    /// <summary>The number of stall checks since the client last sent or accepted a part of this stream.</summary>
    public int StalledChecks { get; set; }

    /// <summary>The seconds for which the client has kept this stream's window closed.</summary>
    public int PausedChecks { get; set; }

    /// <summary>Whether a unary call lacks a part of its request. A streaming call may be silent for days, and has no
    /// <see cref="HostContext"/>.</summary>
    public bool WaitsForRequest => !IsRequestWhole && HostContext is { Share.IsActive: true };

    public bool HasUnsentResponse => HasEnded || Response.UnsentBytes > 0 || Response.Pulled is not null;

    /// <summary>Whether the client may stop reading without keeping pages of the database from being reused.</summary>
    public bool MayPause => !HasEnded && HostContext is null && Response.Pulled is not { IsPinning: true };

    public void Begin(int id, int slot)
    {
        Id = id;
        Slot = slot;
        (StalledChecks, PausedChecks, IsTimedOut, TurnBytes) = (0, 0, false, 0);
        _requestFeature.Method = null!;
        _requestFeature.Scheme = "http";
        Target = null;
        HeaderBytes = 0;
        HasTooManyHeaders = false;
        Owed = 0;
        IsRequestWhole = false;
        _isSeen = false;
        _isReset = false;
        IsSubmitted = false;
        IsDeferred = false;
        IsBegun = false;
        HasEnded = false;
        _answer.StatusCode = 200;
        _answer.IsStarted = false;
    }

    /// <summary>Splits the target into path and query, after all headers have arrived.</summary>
    public void SetTarget(string target)
    {
        if (ReferenceEquals(target, _requestFeature.RawTarget))
            return;
        int query = target.IndexOf('?', StringComparison.Ordinal);
        string path = query < 0 ? target : target[..query];
        _requestFeature.RawTarget = target;
        _requestFeature.Path = path.Contains('%', StringComparison.Ordinal) ? Uri.UnescapeDataString(path) : path;
        _requestFeature.QueryString = query < 0 ? "" : target[query..];
    }

    public void Receive(ReadOnlySpan<byte> bytes)
    {
        Owed += bytes.Length;
        StalledChecks = 0;
        if (!HasEnded)
            _request.Write(bytes);
    }

    /// <summary>Makes the stream and the body received so far visible to the application.</summary>
    public void ExposeToApplication()
    {
        _isSeen = true;
        if (IsRequestWhole || _isGone)
            return;
        _request.UsePipe();
        TryFlushRequest();
    }

    /// <summary>Flushes received bytes to the application. Returns true if it has read them, so that the client may
    /// send more.</summary>
    public bool TryFlushRequest()
    {
        if (HasEnded)
            return true;
        if (!_isSeen || _isShowing)
            return false;
        ValueTaskAwaiter<FlushResult> shown = _request.FlushAsync().GetAwaiter();
        if (shown.IsCompleted)
            return true;
        _isShowing = true;
        shown.UnsafeOnCompleted(_onRead);
        return false;
    }

    /// <summary>Called when the application has read the flushed bytes. Returns true if the client may send more.
    /// </summary>
    public bool ResumeRequest()
    {
        if (!_isShowing)
            return true;
        _isShowing = false;
        return IsRequestWhole || TryFlushRequest();
    }

    public void EndRequest()
    {
        IsRequestWhole = true;
        _request.End();
    }

    public int TakeOwed()
    {
        int owed = Owed;
        Owed = 0;
        return owed;
    }

    public StreamSignals TakeSignals() => (StreamSignals)Interlocked.Exchange(ref _signals, 0);

    /// <summary>Called when the HTTP/2 stream has closed, either normally or by an abort.</summary>
    public void Close(bool isGivenUp)
    {
        if (isGivenUp)
        {
            if (!IsRequestWhole)
                _request.Break(new IOException("The client disconnected."));
            lock (_lock)
            {
                _isGone = true;
                _ = _aborted?.CancelAsync(); // run arbitrary callbacks on the thread pool
            }
        }

        Response.Close(isGivenUp);
    }

    /// <summary>Resets the stream for another request. Returns false if it may still be in use.</summary>
    public bool TryReuse()
    {
        if (_isShowing || Volatile.Read(ref _signals) != 0)
            return false;

        if (_reusableCall is { } call)
        {
            // The token may have fired, so the next call gets a new one.
            (HostContext, _reusableCall, _aborted, _isGone) = (call, null, null, false);
        }
        else if (HostContext is null || _isGone || _aborted?.TryReset() == false)
        {
            return false;
        }

        if (!IsRequestWhole)
            _request.End();
        _request.Reset();
        Response.Reset();
        RequestHeaders.Clear();
        ResponseHeaders.Clear();
        TrailerList.Clear();
        return true;
    }

    // The members below are thread-safe.

    public void CancelReadOnReset() => _request.CancelOnBreak();

    public void Queue() => Connection.Calls.Queue(this);

    public void WakeConnection() => Connection.Wake();

    public void Resume() => Connection.Calls.Resume(this);

    /// <summary>Adds signals. Returns true if none were pending, in which case the stream must be queued for the I/O
    /// loop.</summary>
    public bool Raise(StreamSignals signals) => Interlocked.Or(ref _signals, (int)signals) == 0;

    // The members below are used by the application.

    /// <summary>Notifies the connection when the handler's task completes.</summary>
    /// <param name="callBytes">The memory that is charged for the handler until then.</param>
    public void Await(GrpcCall call, Task answering, int callBytes)
    {
        _call = call;
        _callBytes = callBytes;
        _answering = answering;
        answering.GetAwaiter().UnsafeOnCompleted(_onAnswered);
    }

    public void AllowReuse(GrpcCall call) => _reusableCall = call;

    /// <summary>Completes the request reader and the response writer.</summary>
    public void EndResponse()
    {
        _request.Complete();
        Response.Complete();
    }

    public void Reset(int errorCode)
    {
        ResetCode = errorCode;
        _isReset = true;
        Connection.Signal(this, StreamSignals.Resets);
    }

    public void Abort() => Reset((int)Nghttp2.Cancel);

    public void DisableBuffering()
    {
    }

    public Task StartAsync(CancellationToken cancellationToken = default)
    {
        Start();
        return Task.CompletedTask;
    }

    public void Start()
    {
        HasStarted = true;
        Connection.Signal(this, StreamSignals.HasWritten);
    }

    public Task CompleteAsync() => Writer.CompleteAsync().AsTask();

    public Task SendFileAsync(
        string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    private sealed class Answer : HttpResponseFeature
    {
        public bool IsStarted { get; set; }

        public override bool HasStarted => IsStarted;
    }
}
