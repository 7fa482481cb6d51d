using System.Diagnostics;
using System.Threading.Channels;
using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Server.Observers;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Server.Calls;

/// <summary>One Watch call. Reading and writing are independent, so a client that stops sending requests still gets its
/// events. One exception bounds memory use: if the client stops reading responses, the server stops reading its
/// requests until it catches up (<see cref="WatchStream.IsSaturated"/>).</summary>
internal sealed class WatchSession
{
    /// <summary>How long a half-closed stream stays open after its last watcher has gone.</summary>
    public static readonly TimeSpan ResetWait = TimeSpan.FromSeconds(5);

    private static readonly BulkLane Pieces = new(Environment.ProcessorCount);

    private readonly WatchRights _rights;
    private readonly WatchObserver _observer;
    private readonly GrpcCall _context;
    private readonly TimeProvider _time;
    private readonly WatchStream _stream;

    // _ready is set when there may be responses to send, and _room when requests may be read again.
    private readonly WakeSignal _ready = new();
    private readonly Channel<bool> _room = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private int _isHeldBack;

    private bool _hasAcceptedWatcher;

    // Why the stream's first watcher was refused, if that refusal ends the stream.
    private volatile KvError _finalRefusal;

    public WatchSession(WatchHub hub, WatchRights rights, WatchObserver observer, GrpcCall context, TimeProvider time)
    {
        _rights = rights;
        _observer = observer;
        _context = context;
        _time = time;
        _stream = hub.OpenStream(_ready.Set, context.Account, context.CancellationToken);
        _stream.Rights = rights;
    }

    /// <summary>Whether a half-closed stream may stay open for <see cref="ResetWait"/>.</summary>
    public bool MayWaitForReset { get; init; }

    /// <summary>Runs until the client cancels the call or sends a malformed request, or nothing can ever be sent
    /// again. Some clients close a watcher without resetting its stream. etcd keeps those streams forever.</summary>
    public async Task RunAsync(IAsyncStreamReader<WatchRequest> requests)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_context.CancellationToken);
        Task listening = ListenAsync(requests, ended.Token);

        // Wakes the write loop, which ends the call if the reading task failed. A continuation guarantees that the task
        // is already faulted when the loop checks it.
        _ = listening.ContinueWith(
            _ => _ready.Set(),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);

        // One registration is cheaper than one per wait.
        using CancellationTokenRegistration waking = ended.Token.Register(_ready.Set);
        try
        {
            while (true)
            {
                long begunAt = WatchObserver.Begin();
                bool isFinished = _stream.IsFinished;
                while (_stream.TryRead(out WatchOutput? output, mayScan: false) || _stream.NeedsScan)
                {
                    output ??= await LongReadLane.Shared.RunAsync(Scan, _context);
                    ResumeReading();
                    GrpcErrors.ThrowIfRefused(output.Error);
                    MessageWriter message = _context.BeginMessage(output.EncodedBytes);
                    await _context.WriteAsync(output, output.BufferedBytes, isPinning: false);
                    if (output.HasMore)
                        await WriteRestAsync(output, message);
                    await _context.SendAsync();
                    begunAt = _observer.OnSent(output, begunAt);
                }

                ResumeReading();
                if (listening.IsFaulted)
                    await listening;
                if (isFinished || ended.IsCancellationRequested)
                    break;
                await _ready.WaitAsync();
            }

            if (!ended.IsCancellationRequested && ShouldWaitForReset())
                await Task.Delay(ResetWait, _time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _context.Status = FinalStatus(ended.IsCancellationRequested);
        }
        catch (OperationCanceledException) when (_context.CancellationToken.IsCancellationRequested)
        {
            throw GrpcErrors.ToException(KvError.WatchCanceled);
        }
        finally
        {
            await ended.CancelAsync();
            _stream.Close();
        }
    }

    /// <summary>Erlang's client cancels its last watcher and half-closes the stream in one step, and resets the stream
    /// after the confirmation. Trailers that arrive before that reset become a stray message of its caller. jetcd does
    /// the same without a reset, so the wait is left out if such streams could take room that others need.</summary>
    private bool ShouldWaitForReset()
    {
        bool hasClientEndedIt = _stream.HasHadWatchers && _stream.Denial == KvError.None;
        return hasClientEndedIt && MayWaitForReset && !_context.IsLocal && _context.Account.Budget.Streams.IsPlentiful;
    }

    private Status FinalStatus(bool isCancelled)
    {
        if (isCancelled)
            return GrpcErrors.ToStatus(KvError.WatchCanceled);
        KvError denial = _stream.Denial;
        if (_context.IsLocal)
            return GrpcErrors.ToStatus(denial); // the JSON gateway adds a line for each error, which clients misread

        // After a watcher's last response, jetcd ignores Cancelled, but reports OK as a second completion. After a
        // rejection it would stop retrying on Cancelled.
        if (denial == KvError.None)
            return GrpcErrors.ToStatus(_stream.HasHadWatchers ? KvError.WatchCanceled : _finalRefusal);

        // After the code Unavailable, Go's client logs in and resumes its watchers. Those that have their rights go
        // on without a gap, and it reports the refusal of the others.
        bool mayResume = _stream.HadOtherWatchers || denial is KvError.UserEmpty or KvError.InvalidAuthToken;
        return mayResume ? new Status(StatusCode.Unavailable, KvErrorTable.Text(denial)) : GrpcErrors.ToStatus(denial);
    }

    private WatchOutput Scan() => _stream.TryRead(out WatchOutput? output) ? output : throw new UnreachableException();

    // Nothing is pinned meanwhile, so the client may pause for as long as it likes.
    private async Task WriteRestAsync(WatchOutput output, MessageWriter message)
    {
        while (output.HasMore)
        {
            await message.FlushAsync(_context.CancellationToken);
            await Pieces;

            // An in-process caller has reserved for the whole message, and others may wait for that memory.
            if (!_context.IsLocal)
                await _context.ReserveAsync(output.PieceBytesMax);
            output.WriteMore(message);
            _context.Memory.Release();
        }

        GrpcErrors.ThrowIfRefused(output.Error);
    }

    private async Task ListenAsync(IAsyncStreamReader<WatchRequest> requests, CancellationToken cancellationToken)
    {
        try
        {
            using CancellationTokenRegistration ending = _context.EndRequestsOn(cancellationToken);
            for (bool isFirst = true; _finalRefusal == KvError.None; isFirst = false)
            {
                Task<bool> next = requests.MoveNext(CancellationToken.None);
                bool followsOthers = next.IsCompleted && !isFirst;
                if (!await next)
                    break;
                _stream.IsRequestAlone = !followsOthers && !FollowUps.IsRunning;
                await PassAsync(requests.Current, cancellationToken);
                while (_stream.IsSaturated)
                    await UntilRoomAsync(cancellationToken);
            }

            if (!_context.AreRequestsCancelled)
                _stream.EndRequests();
        }
        catch (RpcException)
        {
            _observer.OnReceiveFailed();
            throw;
        }
    }

    // Checks the stream again after setting the flag. Otherwise a wake-up just before the flag was set would be lost.
    private async Task UntilRoomAsync(CancellationToken cancellationToken)
    {
        Interlocked.Exchange(ref _isHeldBack, 1);
        if (_stream.IsSaturated || Interlocked.Exchange(ref _isHeldBack, 0) == 0)
            await _room.Reader.ReadAsync(cancellationToken);
    }

    // Resumes reading requests. Anything that frees buffer space wakes the write loop, which calls this.
    private void ResumeReading()
    {
        if (Volatile.Read(ref _isHeldBack) == 1
            && !_stream.IsSaturated
            && Interlocked.Exchange(ref _isHeldBack, 0) == 1)
        {
            _room.Writer.TryWrite(true);
        }
    }

    private async ValueTask PassAsync(WatchRequest request, CancellationToken cancellationToken)
    {
        switch (request.RequestUnionCase)
        {
            case WatchRequest.RequestUnionOneofCase.CreateRequest:
                var create = WatchCreate.From(request.CreateRequest);
                Create(create, await _rights.CheckNewAsync(create.Range, cancellationToken));
                break;
            case WatchRequest.RequestUnionOneofCase.CancelRequest:
                _stream.Cancel(request.CancelRequest.WatchId);
                break;
            case WatchRequest.RequestUnionOneofCase.ProgressRequest:
                _stream.RequestProgress();
                break;
            default:
                break; // as in etcd, an unknown request type is ignored
        }
    }

    private void Create(WatchCreate create, KvError refusal)
    {
        if (refusal == KvError.None)
        {
            _hasAcceptedWatcher = true;
            _stream.Create(create);
            return;
        }

        // Only a stream without watchers is ended, so that the end interrupts none.
        if (!_hasAcceptedWatcher && _rights.Library.StallsAfterRefusal)
            _finalRefusal = refusal;
        _stream.Create(create, _rights.Describe(refusal));
    }
}
