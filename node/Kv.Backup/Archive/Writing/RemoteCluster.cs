using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Primitives;
using Kvoperator;

namespace Kv.Backup;

/// <summary>Reaches the members over the network. It starts with the given endpoints and learns the other members' URLs
/// from the responses, so it keeps working when members are replaced.</summary>
/// <param name="options">How to reach the cluster and take its snapshots.</param>
/// <param name="holder">The ID of this archive's hold on each member.</param>
/// <param name="heldBytesMax">The most log that each member keeps for this archive.</param>
public sealed class RemoteCluster(TakeOptions options, ulong holder, long heldBytesMax) : IArchiveSource, IDisposable
{
    private const int LearnedMax = 32;

    private static readonly TimeSpan HoldLimitMin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan HoldLimitMax = TimeSpan.FromSeconds(48);
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(10);

    /// <summary>A slower response is not used to measure the member's clock offset.</summary>
    private static readonly TimeSpan TimedMax = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _asking = new(1);
    private readonly ConcurrentDictionary<Uri, MemberSession> _sessions = new();
    private volatile Dictionary<ulong, MemberSession> _members = [];
    private volatile Dictionary<ulong, long> _clockOffsets = [];
    private Uri[] _learned = [];
    private TimeSpan _holdLimit = HoldLimitMin;

    public IReadOnlyDictionary<ulong, long> ClockOffsets => _clockOffsets;

    public async Task<IReadOnlyList<HoldResponse>> HoldAsync(
        ulong index, bool wantsMarks, CancellationToken cancellationToken)
    {
        var request = new HoldRequest { Holder = holder, Index = index, BytesMax = heldBytesMax };
        await _asking.WaitAsync(cancellationToken);
        try
        {
            List<Answer> answers = [.. await AskAsync(_learned.Union(options.Endpoints), request, cancellationToken)];
            Learn(answers);
            answers.InsertRange(
                0, await AskAsync(_learned.Except(answers.Select(each => each.Endpoint)), request, cancellationToken));

            // Adapt the timeout, because on a busy machine or a slow link all members could otherwise time out.
            _holdLimit = answers.TrueForAll(each => each.Held is null)
                ? new[] { _holdLimit * 2, HoldLimitMax }.Min()
                : new[] { HoldLimitMin, answers.Where(each => each.Held is not null).Max(each => each.Took) * 3 }.Max();
            HoldResponse[] members = Choose(answers);
            return wantsMarks
                ? await Task.WhenAll(members.Select(each => WithMarksAsync(each, request, cancellationToken)))
                : members;
        }
        finally
        {
            _asking.Release();
        }
    }

    public async IAsyncEnumerable<LogBatch> FollowAsync(
        HoldResponse member, ulong index, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        MemberSession session = _members.GetValueOrDefault(member.MemberId)
            ?? throw new IOException($"the member {member.MemberId:x} has stopped answering");

        // The stream gets its own connection, so that a backlog delays no other call, and another call's failure does
        // not close it.
        using ClientChannel channel = options.Connect(session.Endpoint);
        var request = new FollowRequest { ClusterId = member.ClusterId, Index = index, TakesPieces = true };
        using AsyncServerStreamingCall<LogBatch> call = new LogFeed.LogFeedClient(channel)
            .Follow(request, LoginCheck.Request(session.Headers), cancellationToken: cancellationToken);
        ArrayBufferWriter<byte>? pieces = null;
        for (bool hasBegun = false; await MoveNextAsync(session, call, hasBegun, cancellationToken); hasBegun = true)
        {
            LogBatch batch = call.ResponseStream.Current;
            if (batch.IsPiece || pieces?.WrittenCount > 0)
            {
                (pieces ??= new ArrayBufferWriter<byte>()).Write(batch.Entries.Span);
                if (pieces.WrittenCount > SealedFile.BytesMax / 2)
                    throw new IOException($"{session.Endpoint} sends an entry that is too large for an archive");
                if (batch.IsPiece)
                    continue;
                batch.Entries = UnsafeByteOperations.UnsafeWrap(pieces.WrittenMemory);
            }

            yield return batch;
            pieces?.ResetWrittenCount();
        }
    }

    public Task TakeSnapshotAsync(
        SnapshotStorage storage, string owner, ulong clusterId, CancellationToken cancellationToken)
    {
        Uri[] endpoints = [.. _members.Values.Select(each => each.Endpoint)];
        TakeOptions taking = options with { Endpoints = endpoints, OwnerUid = owner, ClusterId = clusterId };
        return new WorkWatch(options.Log, TimeProvider.System)
            .RunAsync(new SnapshotTaker(storage, taking).RunAsync, cancellationToken);
    }

    public void Dispose()
    {
        foreach (MemberSession session in _sessions.Values)
            session.Dispose();
        _asking.Dispose();
    }

    private static async Task<bool> MoveNextAsync(
        MemberSession session, AsyncServerStreamingCall<LogBatch> call, bool hasBegun, CancellationToken token)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(token);
        silence.CancelAfter(SilenceLimit);
        try
        {
            return await call.ResponseStream.MoveNext(silence.Token);
        }
        catch (RpcException refused) when (hasBegun && Logins.IsRefused(refused))
        {
            return false;
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException)
        {
            token.ThrowIfCancellationRequested();
            throw new IOException(
                fault is RpcException refused && !silence.IsCancellationRequested
                    ? session.Describe(refused)
                    : $"{session.Endpoint} has stopped sending its log",
                fault);
        }
    }

    private Task<Answer[]> AskAsync(IEnumerable<Uri> endpoints, HoldRequest request, CancellationToken token) =>
        Task.WhenAll(endpoints.Select(endpoint => AskAsync(endpoint, request, token)));

    private async Task<Answer> AskAsync(Uri endpoint, HoldRequest request, CancellationToken cancellationToken)
    {
        MemberSession session = _sessions.GetOrAdd(endpoint, each => new MemberSession(each, options));
        try
        {
            (HoldResponse held, TimeSpan took) = await CallAsync();
            if (took > TimedMax && !request.WantsMarks)
                (held, took) = await CallAsync(); // The first call may have had to connect.
            if (held.UnixMilliseconds == 0)
                return new Answer(endpoint, null, $"{endpoint} {LogFollower.IsTooOld}");
            long offset =
                held.UnixMilliseconds - (TimeProvider.System.GetUtcNow() - (took / 2)).ToUnixTimeMilliseconds();
            return options.ClusterId == 0 || held.ClusterId == options.ClusterId
                ? new Answer(endpoint, held, null, took, took > TimedMax ? null : offset)
                : new Answer(endpoint, null, $"{endpoint} belongs to the cluster {held.ClusterId:x}");
        }
        catch (RpcException fault)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // A new connection reads renewed certificates, and does not wait on a socket whose peer has vanished.
            Close(endpoint);
            return new Answer(endpoint, null, session.Describe(fault));
        }

        async Task<(HoldResponse, TimeSpan)> CallAsync()
        {
            long began = 0;
            HoldResponse held = await session.CallAsync(
                call =>
                {
                    began = TimeProvider.System.GetTimestamp();
                    return new LogFeed.LogFeedClient(session.Channel).HoldAsync(request, call);
                },
                _holdLimit,
                cancellationToken);
            return (held, TimeProvider.System.GetElapsedTime(began));
        }
    }

    // Fetches the marks in a separate call, because a large response would distort the measurement of the clocks.
    private async Task<HoldResponse> WithMarksAsync(HoldResponse member, HoldRequest request, CancellationToken token)
    {
        Uri endpoint = _members[member.MemberId].Endpoint;
        HoldResponse? held = (await AskAsync(endpoint, new HoldRequest(request) { WantsMarks = true }, token)).Held;
        return (held?.ClusterId, held?.MemberId) == (member.ClusterId, member.MemberId) ? held! : member;
    }

    // Returns the response that determines the cluster ID. Configured endpoints take priority, because a learned
    // address may have been reassigned to another cluster.
    private HoldResponse? FindAuthoritative(List<Answer> answers) => answers.Where(each => each.Held is not null)
        .OrderBy(each => !options.Endpoints.Contains(each.Endpoint)).FirstOrDefault()?.Held;

    private void Learn(List<Answer> answers)
    {
        if (FindAuthoritative(answers) is not { } decisive)
            return;
        static bool HasTls(Uri url) => url.Scheme == Uri.UriSchemeHttps;
        _learned =
        [
            .. answers.Where(each => each.Held?.ClusterId == decisive.ClusterId)
                .SelectMany(each => each.Held!.ClientUrls)
                .Select(text => Uri.TryCreate(text, UriKind.Absolute, out Uri? url) ? url : null).OfType<Uri>()
                .Where(url => HasTls(url) || (url.Scheme == Uri.UriSchemeHttp && !options.Endpoints.All(HasTls)))
                .Distinct().Take(LearnedMax),
        ];
    }

    private HoldResponse[] Choose(List<Answer> answers)
    {
        if (FindAuthoritative(answers) is not { } decisive)
            throw new IOException($"no member answers: {string.Join("; ", answers.Select(each => each.Fault))}");
        if (answers.Any(each => options.Endpoints.Contains(each.Endpoint) && each.Held is { } held
            && held.ClusterId != decisive.ClusterId))
        {
            throw new CommandFailedException("the endpoints belong to different clusters; check --endpoints");
        }

        // A given endpoint may be a load balancer, so a member's own address is better.
        Answer[] members =
        [
            .. answers.Where(each => each.Held?.ClusterId == decisive.ClusterId)
                .OrderBy(each => !_learned.Contains(each.Endpoint)).DistinctBy(each => each.Held!.MemberId),
        ];
        _members = members.ToDictionary(each => each.Held!.MemberId, each => _sessions[each.Endpoint]);
        _clockOffsets = members.Where(each => each.Offset is not null)
            .ToDictionary(each => each.Held!.MemberId, each => each.Offset!.Value);
        foreach (Uri gone in _sessions.Keys.Except(answers.Select(each => each.Endpoint)))
            Close(gone);
        return [.. members.Select(each => each.Held!).OrderBy(each => !each.IsLeader)];
    }

    private void Close(Uri endpoint)
    {
        if (_sessions.TryRemove(endpoint, out MemberSession? session))
            session.Dispose();
    }

    private sealed record Answer(
        Uri Endpoint, HoldResponse? Held, string? Fault, TimeSpan Took = default, long? Offset = null);
}
