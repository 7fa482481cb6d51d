using Kv.Raft;
using Kv.Replication;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Leaders;

/// <summary>Logs leader changes. It polls several times a second, so a very short-lived leader may be missed.
/// </summary>
internal sealed class LeaderChangeLogger(ReplicaView view, ulong memberId, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private NodeId _leader;

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        try
        {
            do
                Look();
            while (await timer.WaitForNextTickAsync(cancellationToken));
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    /// <summary>Logs the leader if it has changed. Call this only from the loop or before the loop starts.</summary>
    public void Look()
    {
        TermView now = view.Now;
        NodeId leader = now.Leader;
        if (leader == _leader)
            return;
        _leader = leader;
        if (leader == NodeId.None)
            Log.LostLeader(log, MemberIds.ToText(memberId), now.Term);
        else
            Log.ElectedLeader(log, MemberIds.ToText(memberId), MemberIds.ToText(leader.Value), now.Term);
    }
}
