using Grpc.Core;
using Kv.Client;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Maintenance;
using Kv.Server.Opening;
using Kv.Server.Tokens;
using Kv.Store;
using Kvoperator;
using static Google.Protobuf.UnsafeByteOperations;

namespace Kv.Server.Calls;

/// <summary>Retains the Raft log for archivers, and streams it to them. It does no work until an archiver calls.
/// </summary>
internal sealed class LogFeedGrpcService(
    OpenedMember member, ReplicaView view, LinearizableReads reads, Authorizer authorizer, TimeProvider time)
    : LogFeed.LogFeedBase
{
    private const int StreamsMax = 8;
    private const int PieceBytes = 128 * 1024;

    private static readonly TimeSpan MarkInterval = TimeSpan.FromMilliseconds(100);

    private readonly TimeMarks _marks = new();
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _streams;

    /// <inheritdoc cref="FeedFacts.QuotaBytes"/>
    public required long QuotaBytes { get; init; }

    public override async Task<HoldResponse> Hold(HoldRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        if (request.BytesMax is <= 0 or > LogHolds.BytesMax)
            throw new RpcException(new Status(StatusCode.InvalidArgument, "bytes_max must be between 1 and 1 TiB"));
        member.Holds.Renew(request.Holder, request.Index, request.BytesMax, time.GetUtcNow());
        _held.TrySetResult();
        return new HoldResponse
        {
            ClusterId = member.ClusterId,
            MemberId = member.MemberId,
            IsLeader = view.IsLeader,
            ClientUrls =
            {
                member.Store.Members.Members.Where(each => !each.IsLearner).SelectMany(each => each.ClientUrls),
            },
            MemberIds = { member.Store.Members.Members.Select(each => each.Id) },
            Marks = { request.WantsMarks ? _marks.All() : [] },
            UnixMilliseconds = time.GetUtcNow().ToUnixTimeMilliseconds(),
            Origin = member.Origin,
            Founding = member.Founding,
        };
    }

    public override async Task Follow(
        FollowRequest request, IServerStreamWriter<LogBatch> responseStream, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        if (request.ClusterId != member.ClusterId || request.Index == 0)
        {
            throw new RpcException(new Status(
                StatusCode.FailedPrecondition, $"name the cluster {member.ClusterId:x} and an index above 0"));
        }

        try
        {
            if (Interlocked.Increment(ref _streams) > StreamsMax)
                throw new RpcException(new Status(StatusCode.ResourceExhausted, "too many archivers follow the log"));
            await SendAsync(member.OpenFeed(request.Index, _marks), request.TakesPieces, responseStream, context);
        }
        finally
        {
            Interlocked.Decrement(ref _streams);
        }
    }

    /// <summary>Periodically records the applied index and revision with the time, while an archiver has a hold on the
    /// log. Returns when the node stops.</summary>
    public async Task MarkTimeAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (member.Holds.FirstIndex(time.GetUtcNow()) is null)
                await _held.Task.WaitAsync(cancellationToken);
            using var timer = new PeriodicTimer(MarkInterval, time);
            while (await timer.WaitForNextTickAsync(cancellationToken))
            {
                // Without a leader, this member may be partitioned from a cluster that still commits writes, and its
                // marks would be wrong.
                if (member.Holds.FirstIndex(time.GetUtcNow()) is { } first && view.Leader != NodeId.None)
                {
                    (_, TimeMark mark, TimeSpan stopwatch) = await LookAsync(cancellationToken);
                    _marks.Add(mark, first, stopwatch);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private async Task SendAsync(
        LogFeedCursor cursor, bool takesPieces, IServerStreamWriter<LogBatch> stream, ServerCallContext call)
    {
        CallLogin login = authorizer.LoginOf(call);

        // Without a quorum, the member still sends its entries, which may be the last writes of a failing cluster.
        bool isConfirmed = await reads.TryConfirmAsync(time);
        using var timer = new PeriodicTimer(LogFeedPace.PauseMax, time);
        await using var source =
            new FeedFacts(member.Store, time, hash => StoreScans.RunAsync(hash, call.CancellationToken))
            {
                QuotaBytes = QuotaBytes,
            };
        LogBatch batch;
        do
        {
            MemberFacts facts = await source.ReadAsync();
            EntryId applied = (await LookAsync(call.CancellationToken)).Applied;
            long bytes = 0;
            do
            {
                // An archiver that only needs a new login gets no error, which the audit log would count as a refusal.
                KvError denial = authorizer.CheckRoot(login);
                if (denial != KvError.None && authorizer.CheckLogin(call) == LoginCheck.Due)
                    return;
                GrpcErrors.ThrowIfRefused(denial);
                batch = cursor.Read(applied);
                batch.Facts = facts;
                bytes += batch.Entries.Length;
                while (takesPieces && batch.Entries.Memory is { Length: > PieceBytes } entries)
                {
                    var piece = new LogBatch { Entries = UnsafeWrap(entries[..PieceBytes]), IsPiece = true };
                    await stream.WriteAsync(piece, call.CancellationToken);
                    batch.Entries = UnsafeWrap(entries[PieceBytes..]);
                }

                (batch.IsConfirmed, batch.UnixMilliseconds) = (isConfirmed, time.GetUtcNow().ToUnixTimeMilliseconds());
                await stream.WriteAsync(batch, call.CancellationToken);
            }
            while (!batch.IsMissing && !cursor.IsCaughtUp);
            timer.Period = LogFeedPace.PauseAfter(timer.Period, bytes);
        }
        while (!batch.IsMissing && await timer.WaitForNextTickAsync(call.CancellationToken));
    }

    private Task<(EntryId Applied, TimeMark Mark, TimeSpan Stopwatch)> LookAsync(CancellationToken cancellationToken)
    {
        var seen = new TaskCompletionSource<(EntryId, TimeMark, TimeSpan)>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        member.Lanes.Apply.Post(() =>
        {
            ulong index = member.Store.Backend.ConsistentIndex;
            long now = time.GetUtcNow().ToUnixTimeMilliseconds() + 1; // never before the entry was applied
            seen.SetResult((
                new EntryId(member.Store.Backend.Term, index),
                new TimeMark(index, member.Store.Kv.CurrentRevision, now),
                time.GetElapsedTime(0)));
        });
        return seen.Task.WaitAsync(cancellationToken);
    }
}
