using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Leaders;

/// <summary>Reports the current leader and transfers leadership.</summary>
internal sealed class Leadership(Inbox inbox, ReplicaView view, TimeProvider time, TimeSpan timeout)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    public ReplicaView View => view;

    /// <summary>Transfers leadership and waits until the target is the leader. Throws with etcd's status on timeout.
    /// </summary>
    public async Task MoveAsync(NodeId to, CancellationToken cancellationToken)
    {
        inbox.Post(ReplicaEvent.Transfer(to));
        long start = time.GetTimestamp();
        using var timer = new PeriodicTimer(PollInterval, time);
        while (view.Leader != to)
        {
            if (time.GetElapsedTime(start) > timeout)
                throw GrpcErrors.ToException(KvError.TimeoutLeaderTransfer);
            await timer.WaitForNextTickAsync(cancellationToken);
        }
    }
}
