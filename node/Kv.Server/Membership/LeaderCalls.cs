using Kv.Raft;
using Kv.Replication;
using Kv.Server.Calls;
using Kv.Server.Peers;
using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Asks the leader, whoever that is, what only the leader can answer. Goes on until somebody answers or the
/// time is up: while there is an election under way, nobody does.</summary>
internal sealed class LeaderCalls(
    ReplicaView view, MemberBook members, PeerClient peers, TimeProvider time, TimeSpan patience)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public PeerClient Peers => peers;

    /// <summary>Runs <paramref name="here"/> if this member leads, else <paramref name="there"/> with a URL of the
    /// leader, until one of them has an answer (not null). Throws with etcd's status when the time is up.</summary>
    public async Task<T> AskAsync<T>(
        Func<Task<T?>> here, Func<Uri, CancellationToken, Task<T?>> there, CancellationToken cancelled)
        where T : class
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        limit.CancelAfter(patience);
        try
        {
            while (true)
            {
                T? answer = view.IsLeader ? await here() : await TryThereAsync(there, limit.Token);
                if (answer is not null)
                    return answer;
                await Task.Delay(Pause, time, limit.Token);
            }
        }
        catch (OperationCanceledException) when (!cancelled.IsCancellationRequested)
        {
            throw Refusal.ToException(view.Leader == NodeId.None ? KvError.NoLeader : KvError.Timeout);
        }
    }

    private async Task<T?> TryThereAsync<T>(Func<Uri, CancellationToken, Task<T?>> there, CancellationToken limit)
        where T : class
    {
        NodeId leader = view.Leader;
        IReadOnlyList<string> urls = members.Find(leader.Value)?.PeerUrls ?? [];
        foreach (string text in urls)
        {
            try
            {
                if (PeerUrl.TryParse(text, out Uri? url)
                    && await WhileLeadingAsync(leader, given => there(url, given), limit) is { } answer)
                {
                    return answer;
                }
            }
            catch (Exception fault) when (IsUnanswered(fault, limit))
            {
                // It may have just ceased to lead, or to run.
            }
        }

        return null;
    }

    // One that is paused or cut off never answers, and soon another leads who does.
    private async Task<T?> WhileLeadingAsync<T>(
        NodeId leader, Func<CancellationToken, Task<T?>> ask, CancellationToken limit)
    {
        using var given = CancellationTokenSource.CreateLinkedTokenSource(limit);
        Task<T?> asked = ask(given.Token);
        while (!asked.IsCompleted && view.Leader == leader)
            await Task.WhenAny(asked, Task.Delay(Pause, time, CancellationToken.None));
        if (!asked.IsCompleted)
            await given.CancelAsync();
        return await asked;
    }

    // A connection that is not made in time is told as cancelled, though nobody cancelled.
    private static bool IsUnanswered(Exception fault, CancellationToken limit) =>
        fault is HttpRequestException || (fault is OperationCanceledException && !limit.IsCancellationRequested);
}
