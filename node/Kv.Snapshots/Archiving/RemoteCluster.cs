using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Kv.Primitives;
using Kvoperator;

namespace Kv.Snapshots;

/// <summary>Reaches the members over the network. It starts with the given endpoints, and learns of the other members
/// from their answers, so it outlasts replacements.</summary>
/// <param name="options">How to reach the cluster and take its snapshots.</param>
/// <param name="holder">Tells this archive's hold from others.</param>
/// <param name="heldBytesMax">The most log that each member keeps for this archive.</param>
public sealed class RemoteCluster(TakeOptions options, ulong holder, long heldBytesMax) : IArchiveSource, IDisposable
{
    private const int LearnedMax = 32;

    private static readonly TimeSpan HoldLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _asking = new(1);
    private readonly ConcurrentDictionary<Uri, MemberSession> _sessions = new();
    private volatile Dictionary<ulong, MemberSession> _members = [];
    private Uri[] _learned = [];

    public async Task<IReadOnlyList<HoldResponse>> HoldAsync(ulong index, CancellationToken cancellationToken)
    {
        var request = new HoldRequest { Holder = holder, Index = index, BytesMax = heldBytesMax };
        await _asking.WaitAsync(cancellationToken);
        try
        {
            List<Answer> answers = [.. await AskAsync(_learned.Union(options.Endpoints), request, cancellationToken)];
            Learn(answers);
            answers.InsertRange(
                0, await AskAsync(_learned.Except(answers.Select(each => each.Endpoint)), request, cancellationToken));
            return Choose(answers);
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
        using AsyncServerStreamingCall<LogBatch> call = Start(session, member, index, cancellationToken);
        while (await MoveNextAsync(session, call, cancellationToken))
            yield return call.ResponseStream.Current;
    }

    public Task TakeSnapshotAsync(
        SnapshotStorage storage, string owner, ulong clusterId, CancellationToken cancellationToken)
    {
        Uri[] endpoints = [.. _members.Values.Select(each => each.Endpoint)];
        TakeOptions taking = options with { Endpoints = endpoints, OwnerUid = owner, ClusterId = clusterId };
        return new SnapshotTaker(storage, taking).RunAsync(cancellationToken);
    }

    public void Dispose()
    {
        foreach (MemberSession session in _sessions.Values)
            session.Dispose();
        _asking.Dispose();
    }

    private static AsyncServerStreamingCall<LogBatch> Start(
        MemberSession session, HoldResponse member, ulong index, CancellationToken cancellationToken)
    {
        try
        {
            var request = new FollowRequest { ClusterId = member.ClusterId, Index = index };
            return new LogFeed.LogFeedClient(session.Channel)
                .Follow(request, session.Headers, cancellationToken: cancellationToken);
        }
        catch (ObjectDisposedException closed)
        {
            throw new IOException($"{session.Endpoint} has stopped answering", closed);
        }
    }

    private static async Task<bool> MoveNextAsync(
        MemberSession session, AsyncServerStreamingCall<LogBatch> call, CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(SilenceLimit);
        try
        {
            return await call.ResponseStream.MoveNext(silence.Token);
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException or ObjectDisposedException)
        {
            cancellationToken.ThrowIfCancellationRequested();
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
            HoldResponse held = await session.CallAsync(
                call => new LogFeed.LogFeedClient(session.Channel).HoldAsync(request, call),
                HoldLimit,
                cancellationToken);
            return options.ClusterId == 0 || held.ClusterId == options.ClusterId
                ? new Answer(endpoint, held, null)
                : new Answer(endpoint, null, $"{endpoint} belongs to the cluster {held.ClusterId:x}");
        }
        catch (RpcException fault)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // A new connection reads renewed certificates, and does not wait on a socket whose peer has vanished.
            Close(endpoint);
            return new Answer(endpoint, null, session.Describe(fault));
        }
    }

    // The address of a former member may now be another cluster's, so the given endpoints count first.
    private HoldResponse? Decisive(List<Answer> answers) => answers.Where(each => each.Held is not null)
        .OrderBy(each => !options.Endpoints.Contains(each.Endpoint)).FirstOrDefault()?.Held;

    private void Learn(List<Answer> answers)
    {
        if (Decisive(answers) is not { } decisive)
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
        if (Decisive(answers) is not { } decisive)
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
        foreach (Uri gone in _sessions.Keys.Except(answers.Select(each => each.Endpoint)))
            Close(gone);
        return [.. members.Select(each => each.Held!).OrderBy(each => !each.IsLeader)];
    }

    private void Close(Uri endpoint)
    {
        if (_sessions.TryRemove(endpoint, out MemberSession? session))
            session.Dispose();
    }

    private sealed record Answer(Uri Endpoint, HoldResponse? Held, string? Fault);
}
