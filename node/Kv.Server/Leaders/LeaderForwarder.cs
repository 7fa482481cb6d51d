using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Grpc.Core;
using Kv.Files;
using Kv.Grpc;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Leaders;

/// <summary>Runs leader-only requests on the current leader. Retries until it gets a response or times out, because
/// there is no leader during an election.</summary>
internal sealed class LeaderForwarder(
    ReplicaView view, MembershipStore members, PeerClient peers, TimeProvider time, TimeSpan timeout)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly int RequestsMax = (int)Math.Clamp(ResourceLimits.OpenFiles / 64, 4, 512);

    // Each forwarded request needs a connection, on this member and on the leader's peer port. This holds one item per
    // request in progress, and the others wait in order.
    private readonly Channel<bool> _forwarding = Channel.CreateBounded<bool>(RequestsMax);

    // Only a few requests of each connection wait there, so that a flood on one cannot make another's lease expire.
    private readonly ConditionalWeakTable<object, Channel<bool>> _shares = [];

    public PeerClient Peers => peers;

    public bool IsLeaderElsewhere => !view.IsLeader && view.Leader != NodeId.None;

    /// <summary>Tries each URL of the leader once. Returns null if none responds within the limit, or before the leader
    /// changes. The caller must limit the number of these requests.</summary>
    public async Task<T?> TryOnceAsync<T>(Func<Uri, CancellationToken, Task<T>> there, TimeSpan limit)
        where T : class
    {
        using var expiry = new CancellationTokenSource(limit, time);
        try
        {
            return await TryEachUrlAsync<T>(async (url, token) => await there(url, token), expiry.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Runs <paramref name="here"/> if this member is the leader, otherwise <paramref name="there"/> with a
    /// URL of the leader. Retries until the result is not null. Throws with etcd's status on timeout.</summary>
    public Task<T> AskAsync<T>(
        Func<Task<T?>> here, Func<Uri, CancellationToken, Task<T?>> there, ServerCallContext call)
        where T : class => AskAsync(here, there, (call as GrpcCall)?.Connection ?? call, call.CancellationToken);

    internal async Task<T> AskAsync<T>(
        Func<Task<T?>> here,
        Func<Uri, CancellationToken, Task<T?>> there,
        object connection,
        CancellationToken cancellationToken)
        where T : class
    {
        Channel<bool> share = _shares.GetValue(connection, static _ => Channel.CreateBounded<bool>(RequestsMax / 4));
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            await share.Writer.WriteAsync(true, limit.Token);
            try
            {
                while (true)
                {
                    if ((view.IsLeader ? await here() : await TryForwardAsync(there, limit.Token)) is { } answer)
                        return answer;
                    await Task.Delay(Pause, time, limit.Token);
                }
            }
            finally
            {
                share.Reader.TryRead(out _);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw GrpcErrors.ToException(view.Leader == NodeId.None ? KvError.NoLeader : KvError.Timeout);
        }
    }

    private async Task<T?> TryForwardAsync<T>(
        Func<Uri, CancellationToken, Task<T?>> there, CancellationToken cancellationToken)
        where T : class
    {
        await _forwarding.Writer.WriteAsync(true, cancellationToken);
        try
        {
            return await TryEachUrlAsync(there, cancellationToken);
        }
        finally
        {
            _forwarding.Reader.TryRead(out _);
        }
    }

    private async Task<T?> TryEachUrlAsync<T>(
        Func<Uri, CancellationToken, Task<T?>> there, CancellationToken cancellationToken)
        where T : class
    {
        NodeId leader = view.Leader;
        IReadOnlyList<string> urls = members.Find(leader.Value)?.PeerUrls ?? [];
        foreach (string text in urls)
        {
            try
            {
                if (PeerUrl.TryParse(text, out Uri? url)
                    && await WhileLeadingAsync(leader, given => there(url, given), cancellationToken) is { } answer)
                {
                    return answer;
                }
            }
            catch (Exception fault) when (IsUnanswered(fault, cancellationToken))
            {
                // The leader may have just stepped down or stopped.
            }
        }

        return null;
    }

    // Abandons the request when the leader changes, because a paused or partitioned leader would never respond.
    private async Task<T?> WhileLeadingAsync<T>(
        NodeId leader, Func<CancellationToken, Task<T?>> ask, CancellationToken cancellationToken)
    {
        using var given = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<T?> asked = ask(given.Token);
        while (!asked.IsCompleted && view.Leader == leader)
        {
            Task waiting = asked.WaitAsync(Pause, time, CancellationToken.None);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!asked.IsCompleted)
            await given.CancelAsync();
        return await asked;
    }

    // HttpClient reports a connect timeout as a cancellation, even though the token was not cancelled.
    private static bool IsUnanswered(Exception fault, CancellationToken cancellationToken) =>
        fault is HttpRequestException
            || (fault is OperationCanceledException && !cancellationToken.IsCancellationRequested);
}
