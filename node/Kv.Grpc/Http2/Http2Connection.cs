using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc.Http2;

/// <summary>Serves the calls of one HTTP/2 connection. Connection-wide state (bytes, frames and flow-control windows)
/// belongs to the I/O loop. The loop has no dedicated thread: any thread with work for it runs it. If the loop is
/// already running, the running thread takes over that work, so no thread blocks. Handlers run outside the loop.
/// <code>
///   bytes ──► I/O loop: frames ──► new calls ──► answered synchronously by the same thread
///   bytes ◄── I/O loop: frames ◄── signals   ◄── or later by any other thread
/// </code>
/// Ten requests that arrive in one read can thus be answered in one write, without a thread switch.</summary>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly",
    Justification = "An awaiter that is kept is asked once, after it has said that it is done.")]
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable",
    Justification = "The connection ends itself, and its session with it.")]
internal sealed class Http2Connection : IThreadPoolWorkItem, IFollowUp
{
    // The size of one write to the socket transport. The smaller one is part of a connection's fixed cost.
    private const int UnflushedMax = 256 * 1024;
    private const int UnflushedMin = 8 * 1024;

    // Without room in the budget, no more input is read while handlers have left this much unread.
    private const int UnreadBytesMax = 64 * 1024;

    // After this long, a thread leaves the connection's remaining calls and serves other work first.
    private const int TimeSliceMilliseconds = 5;

    // How long a closing connection waits for its client to read the last frames.
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan EvictedLinger = TimeSpan.FromMilliseconds(100);

    private readonly ConnectionContext _connection;
    private readonly Action<string, Exception>? _faulted;
    private readonly Backpressure? _backpressure;
    private readonly TimeProvider _time;
    private readonly CoarseClock _clock;
    private readonly ConnectionLoad _load = new();
    private readonly SessionMemory _memory;
    private readonly Http2Session _session;
    private readonly ConcurrentQueue<Http2Stream> _signalled = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action _onInput;
    private readonly Action _onFlushed;
    private int _turnsWanted;
    private int _isQueued;

    // State of the I/O loop.
    private ValueTaskAwaiter<ReadResult> _reading;
    private volatile bool _isAwaitingInput;
    private volatile bool _isInputHere;
    private volatile bool _isFlushed = true;
    private volatile bool _isLeaving;
    private volatile bool _isHangingUp;
    private volatile bool _isPinging;
    private volatile bool _isHeldBack;
    private volatile bool _mayReadOn;
    private volatile bool _isCheckingStalls;
    private volatile bool _isOver;
    private volatile bool _isSendPostponed;
    private bool _hasStarted;
    private bool _isDisposing;

    public Http2Connection(ConnectionContext connection, CallApplication application, GrpcServerOptions options)
    {
        _connection = connection;
        _faulted = options.Faulted;
        _backpressure = options.Backpressure;
        _time = options.Time;
        _clock = new CoarseClock(options.Time);
        LastReceivedAt = _clock.Milliseconds;
        _onInput = OnInput;
        _onFlushed = OnFlushed;
        Features = connection.Features;
        Features.Set(_load);
        Features.Set<IHttpConnectionFeature>(Ends(connection));
        Slot = Features.Get<ConnectionSlot>() ?? new ConnectionQuota().Admit(remote: null, socket: null, Abort);
        TcpState.LimitUnsent(Slot.Socket);
        _memory = new SessionMemory(Slot);
        _session = new Http2Session(this, _memory, options);
        Calls = new CallRunner(this, application);
        Slot.OnEvicted = Wake;
        Slot.OnChecked = Wake;
        Slot.OnClosing = OnClosing;
    }

    public ConnectionSlot Slot { get; }

    public CallRunner Calls { get; }

    public bool HasWorkForLoop => !_signalled.IsEmpty || _isSendPostponed;

    public IFeatureCollection Features { get; }

    /// <summary>Completes when the connection is closed and its resources are released.</summary>
    public Task Ended => _ended.Task;

    /// <summary>When data last arrived from the client, in milliseconds of the <see cref="CoarseClock"/>.</summary>
    public long LastReceivedAt { get; private set; }

    /// <summary>Whether the connection has closed. Thread-safe.</summary>
    public bool IsOver => _isOver;

    /// <summary>Whether calls that have not started yet should be refused.</summary>
    public bool IsRefusingCalls => Slot.IsEvicted || _session.IsAbandoned;

    public void Start() => Work();

    /// <summary>Begins a <see cref="GracefulClose"/>, which lets the calls in flight finish.</summary>
    public void Leave()
    {
        _isLeaving = true;
        Wake();
    }

    /// <summary>Closes the connection although calls are open. Clients report those as UNAVAILABLE and retry; some
    /// report the TCP reset of <see cref="Abort"/> as INTERNAL.</summary>
    public void HangUp()
    {
        _isHangingUp = true;
        Leave();
    }

    public void Ping()
    {
        _isPinging = true;
        Wake();
    }

    public void Abort() => _connection.Abort();

    /// <summary>Resets streams whose client has stalled. Call it <see cref="StallCheck.ChecksPerTimeout"/> times
    /// per timeout.</summary>
    public void CheckStalls()
    {
        _isCheckingStalls = true;
        Wake();
    }

    /// <summary>Resumes reading after <see cref="Backpressure"/> has paused it for a while. This avoids a deadlock if
    /// the calls in flight are waiting for unread data.</summary>
    public void ReadOn()
    {
        if (!_isHeldBack)
            return;
        _mayReadOn = true;
        Wake();
    }

    /// <summary>Passes a stream's signals from the application to the I/O loop. Thread-safe.</summary>
    public void Signal(Http2Stream stream, StreamSignals signals)
    {
        Raise(stream, signals);
        FollowUps.Add(this);
    }

    /// <summary>Like <see cref="Signal"/>, but the caller must run or wake the I/O loop.</summary>
    public void Raise(Http2Stream stream, StreamSignals signals)
    {
        if (stream.Raise(signals))
            _signalled.Enqueue(stream);
    }

    /// <summary>Schedules the connection's work on the thread pool. All work that arrives before it runs is handled in
    /// one batch.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _isQueued, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Called when a handler completes asynchronously.</summary>
    public void OnAnswered(Http2Stream stream, GrpcCall call, Task answering, int callBytes)
    {
        if (callBytes != 0)
            Slot.Memory.Streams.Add(-callBytes);
        Calls.End(stream, call, answering);
        FollowUps.Add(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        Volatile.Write(ref _isQueued, 0);
        Work();
    }

    void IFollowUp.RunHere() => RunBorrowed(isReader: false);

    void IFollowUp.HandOver() => Wake();

    private static HttpConnectionFeature Ends(ConnectionContext connection)
    {
        var remote = connection.RemoteEndPoint as IPEndPoint;
        var local = connection.LocalEndPoint as IPEndPoint;
        return new HttpConnectionFeature
        {
            ConnectionId = connection.ConnectionId,
            RemoteIpAddress = remote?.Address,
            RemotePort = remote?.Port ?? 0,
            LocalIpAddress = local?.Address,
            LocalPort = local?.Port ?? 0,
        };
    }

    private void OnClosing(CloseStep step)
    {
        if (step == CloseStep.Drain)
            Leave();
        else
            HangUp();
    }

    private void OnInput()
    {
        _isAwaitingInput = false;
        _isInputHere = true;
        if (Calls.HasCallsToRun || FollowUps.IsPoolBusy)
            Wake();
        else
            RunBorrowed(isReader: true);
    }

    private void OnFlushed()
    {
        _isFlushed = true;
        Wake();
    }

    // For threads that have other duties. A handler may be slow.
    private void RunBorrowed(bool isReader)
    {
        RunIoLoop(isBorrowed: true);
        if (isReader)
            Calls.StartLoneCall();
        if (Calls.HasCallsToRun)
            Wake();
    }

    private void Work()
    {
        long until = Environment.TickCount64 + TimeSliceMilliseconds;
        using FollowUps.Scope followUps = FollowUps.Collect();
        bool hasTimeLeft;
        do
        {
            hasTimeLeft = Calls.Run(until);
            RunIoLoop(isBorrowed: false);
            if (!Calls.HasCallsToRun)
                return;
        }
        while (hasTimeLeft);
        Wake();
    }

    // The thread that raises the count from zero runs the I/O loop until the count is zero again. A borrowed thread
    // takes one turn, and leaves the others to the thread pool.
    private void RunIoLoop(bool isBorrowed)
    {
        if (Interlocked.Increment(ref _turnsWanted) != 1)
            return;
        int seen;
        do
        {
            seen = Volatile.Read(ref _turnsWanted);
            if (!_isOver)
                RunIoLoopOnce();
            if (_isOver)
            {
                ReleaseEndedCalls();
                DisposeAfterLastRead();
            }
        }
        while (!isBorrowed && Interlocked.Add(ref _turnsWanted, -seen) != 0);
        if (isBorrowed && Interlocked.Exchange(ref _turnsWanted, 0) != seen)
            Wake();
    }

    // Handlers can outlive the connection. Without this, the last of them would keep all its streams in memory.
    private void ReleaseEndedCalls()
    {
        while (_signalled.TryDequeue(out Http2Stream? stream))
            _session.Take(stream, stream.TakeSignals());
        _memory.ReportRemaining();
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a connection: whatever goes wrong ends it and no other.")]
    private void RunIoLoopOnce()
    {
        try
        {
            if (!_hasStarted)
            {
                _hasStarted = true;
                Read();
            }

            // Go's client sends a ping after most responses. If a response is moments away, the acknowledgement waits
            // for it, so that both share one write. The thread that runs the call takes the next turn, which sends.
            bool mayPostponeSend = !_isSendPostponed;
            _isSendPostponed = false;
            if (_isInputHere && !Calls.IsBehind)
                TakeInput(mayPostponeSend);

            while (!_isOver && _signalled.TryDequeue(out Http2Stream? stream))
                _session.Take(stream, stream.TakeSignals());
            if (!_isOver && !_isSendPostponed)
                Speak();
            if (!_isOver && _isHeldBack && (_mayReadOn || !ShouldPauseReading(more: 0)))
                Read();

            if (!_isOver)
                _memory.Report(_isFlushed ? 0 : _session.QueuedFrames);
        }
        catch (Exception gone) when (gone is IOException or SocketException or OperationCanceledException)
        {
            Close(); // the client disconnected
        }
        catch (Exception fault)
        {
            _faulted?.Invoke("HTTP/2", fault);
            Close();
        }
    }

    private void Speak()
    {
        if (Slot.IsAsked)
            _session.CheckPauses(isSocketFull: !_isFlushed && !TcpState.HasRoom(Slot.Socket));

        if (_isCheckingStalls)
        {
            _isCheckingStalls = false;
            if (!_session.TryResetStalled())
                Slot.Evict(ConnectionLimit.Stalled);
        }

        if (Slot.IsEvicted)
        {
            _session.Dismiss();
            Send();
            Close();
            return;
        }

        if (_isLeaving)
        {
            _isLeaving = false;
            _session.Closing.Begin();
            if (_isHangingUp)
            {
                Send();
                Close();
                return;
            }
        }

        if (_isPinging)
        {
            _isPinging = false;
            _session.Ping();
        }

        Send();
        if (!_isOver && _session.Closing.TryPing())
            Send();
    }

    private bool ShouldPauseReading(int more) =>
        (_backpressure is not null && _load.Calls + more >= Backpressure.CallsFree && _backpressure.IsNeeded())
        || ((!_isFlushed || _memory.UnreadBytes > UnreadBytesMax) && Slot.IsFull);

    private void Read()
    {
        _isHeldBack = false;
        _mayReadOn = false;
        _reading = _connection.Transport.Input.ReadAsync().GetAwaiter();
        if (_reading.IsCompleted)
        {
            _isInputHere = true;
            Wake();
        }
        else
        {
            _isAwaitingInput = true;
            _reading.UnsafeOnCompleted(_onInput);
        }
    }

    private void TakeInput(bool mayPostponeSend)
    {
        _isInputHere = false;
        ReadResult read = _reading.GetResult();
        LastReceivedAt = _clock.Milliseconds;
        long taken = _session.Receive(read.Buffer, Backpressure.CallsFree);
        bool isAll = taken == read.Buffer.Length;
        _connection.Transport.Input.AdvanceTo(read.Buffer.GetPosition(Math.Max(taken, 0)));
        bool isEnough = ShouldPauseReading(more: _session.Begun.Count);
        _isSendPostponed = mayPostponeSend && _session.Begun is [var only] && Calls.WouldAnswerSoon(only);
        foreach (Http2Stream stream in _session.Begun)
        {
            stream.ExposeToApplication();
            Calls.Queue(stream);
        }

        _session.Begun.Clear();
        if (taken < 0 || (isAll && read.IsCompleted))
            Close();
        else if (isEnough)
            _isHeldBack = true;
        else
            Read();
    }

    private void Send()
    {
        for (int total = 0; _isFlushed;)
        {
            _memory.SetOutput(0);
            int bytesMax = Slot.Memory.MayBuffer ? UnflushedMax : UnflushedMin;
            int written = total < UnflushedMax ? _session.Send(_connection.Transport.Output, bytesMax) : 0;
            total += written;
            if (written < 0 || (written == 0 && _session.IsOver))
            {
                Close();
                return;
            }

            if (written == 0)
            {
                // Input and other connections get a turn before a long response goes on.
                if (total >= UnflushedMax || _session.HasMoreToSend)
                    Wake();
                return;
            }

            ValueTaskAwaiter<FlushResult> flushing = _connection.Transport.Output.FlushAsync().GetAwaiter();
            if (flushing.IsCompleted)
            {
                if (flushing.GetResult().IsCompleted)
                {
                    Close();
                    return;
                }
            }
            else
            {
                _memory.SetOutput(bytesMax == UnflushedMax ? written : 0);
                _isFlushed = false;
                flushing.UnsafeOnCompleted(_onFlushed);
            }
        }
    }

    private void Close()
    {
        if (_isOver)
            return;
        _isOver = true;
        if (_session.Fault is { } fault)
            _faulted?.Invoke("HTTP/2", fault);
        _session.Dispose();
        if (_isAwaitingInput)
            _connection.Transport.Input.CancelPendingRead();
    }

    // A read that is still running may be decrypting on another thread. Disposal would return the read's buffer to its
    // pool, and would call OpenSSL's shutdown without the lock that SslStream takes for reads and writes.
    private void DisposeAfterLastRead()
    {
        if (_isAwaitingInput || _isDisposing)
            return;
        _isDisposing = true;
        _ = CloseAsync();
    }

    private async Task CloseAsync()
    {
        try
        {
            // Closing waits for the last flush, which never ends if the client does not read.
            using var linger = new CancellationTokenSource(Slot.IsEvicted ? EvictedLinger : Linger, _time);
            using CancellationTokenRegistration aborting = linger.Token.Register(Abort);
            await using (_connection)
            {
                await _connection.Transport.Input.CompleteAsync();
                await _connection.Transport.Output.CompleteAsync();
            }
        }
        finally
        {
            _ended.SetResult();
        }
    }
}
