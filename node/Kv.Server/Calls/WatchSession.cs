using System.Diagnostics;
using System.Threading.Channels;
using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Server.Audit;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Server.Calls;

/// <summary>One Watch call. Reading and writing are independent, so a client that stops sending requests still gets its
/// events. One exception bounds memory use: if the client stops reading responses, the server stops reading its
/// requests until it catches up (<see cref="WatchStream.IsSaturated"/>).</summary>
internal sealed class WatchSession : IWatchRights
{
    private static readonly BulkLane Pieces = new(Environment.ProcessorCount);

    private readonly Authorizer _authorizer;
    private readonly CallLogin _login;
    private readonly WatchObserver _observer;
    private readonly GrpcCall _context;
    private readonly WatchStream _stream;

    // _ready is set when there may be responses to send, and _room when requests may be read again.
    private readonly WakeSignal _ready = new();
    private readonly Channel<bool> _room = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private int _isHeldBack;

    public WatchSession(WatchHub hub, Authorizer authorizer, WatchObserver observer, GrpcCall context)
    {
        _authorizer = authorizer;
        _login = authorizer.LoginOf(context);
        _observer = observer;
        _context = context;
        _stream = hub.OpenStream(_ready.Set, context.Account, context.CancellationToken);
        _stream.Rights = this;
    }

    public AuditLog? Audit { get; init; }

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

    public KvError Check(WatchRange range) => _authorizer.CheckRead(_login, range.Key, range.RangeEnd);

    public void CatchUp(Action then) => _ = CatchUpAsync(then);

    public string Describe(KvError denial) =>
        $"rpc error: code = {GrpcErrors.ToStatus(denial).StatusCode} desc = {KvErrorTable.Text(denial)}";

    private Status FinalStatus(bool isCancelled)
    {
        if (isCancelled)
            return GrpcErrors.ToStatus(KvError.WatchCanceled);
        return _stream.Denial switch
        {
            // After a watcher's last response, jetcd ignores Cancelled, but reports OK as a second completion. After a
            // rejection it would stop retrying on Cancelled. The JSON gateway would add a line that clients misread.
            KvError.None when _stream.HasHadWatchers && !_context.IsLocal => GrpcErrors.ToStatus(KvError.WatchCanceled),

            // A new login may help. After this code, Go's client logs in and resumes its watchers.
            KvError.UserEmpty or KvError.InvalidAuthToken when !_context.IsLocal =>
                new Status(StatusCode.Unavailable, KvErrorTable.Text(_stream.Denial)),
            _ => GrpcErrors.ToStatus(_stream.Denial),
        };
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
            while (await requests.MoveNext(CancellationToken.None))
            {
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
                _stream.Create(create, await FindRefusalAsync(create.Range, cancellationToken));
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

    private async Task CatchUpAsync(Action then)
    {
        await Task.Yield(); // the hub's thread must not wait for room in the replica's inbox
        await _authorizer.TryCatchUpAsync();
        then();
    }

    private async ValueTask<string?> FindRefusalAsync(WatchRange range, CancellationToken cancellationToken)
    {
        KvError error = CheckNew(range);
        if (Authorizer.IsDenial(error))
        {
            await _authorizer.TryCatchUpAsync();
            error = CheckNew(range);
        }

        cancellationToken.ThrowIfCancellationRequested();
        Audit?.OnWatch(_context, new KeyRange(range.Key, range.RangeEnd), GrpcErrors.ToStatus(error));
        return error == KvError.None ? null : Describe(error);
    }

    // Checks the range that will actually be watched, not the range as written in the request. Permission for one key
    // must not give access to all keys after it (GHSA-xg4h-6gfc-h4m8). As in etcd, a new watcher needs a current token.
    private KvError CheckNew(WatchRange range)
    {
        KvError error = _authorizer.Identify(_context, out Caller caller);
        if (error == KvError.None)
            error = _authorizer.CheckRead(caller, range.Key, range.RangeEnd);

        // A change of users between those two steps must not refuse a caller whose token is still current.
        bool isOvertaken = error == KvError.AuthOldRevision && _authorizer.Identify(_context, out _) == KvError.None;
        return isOvertaken ? Check(range) : error;
    }
}
