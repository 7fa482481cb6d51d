using Kv.Grpc;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Leaders;

/// <summary>Closes require-leader streams, such as kube-apiserver's watches, when there is no leader, so that their
/// clients switch to another member. Like etcd, it waits a few election timeouts first, because reopening streams costs
/// much more than waiting for an election.</summary>
internal sealed class RequireLeaderStreams(ReplicaView view, TimeProvider time, TimeSpan electionTimeout)
{
    private const int ChecksWithoutLeaderMax = 3;

    private readonly Lock _lock = new();
    private readonly HashSet<GrpcCall> _streams = [];

    public void Add(GrpcCall stream)
    {
        stream.AllowEnding();
        lock (_lock)
            _streams.Add(stream);
    }

    /// <summary>After this returns, the stream is no longer accessed.</summary>
    public void Remove(GrpcCall stream)
    {
        lock (_lock)
            _streams.Remove(stream);
    }

    /// <summary>Returns when the node stops.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(electionTimeout, time);
        try
        {
            for (int without = 0; await timer.WaitForNextTickAsync(cancellationToken);)
            {
                without = view.Leader == NodeId.None ? without + 1 : 0;
                if (without >= ChecksWithoutLeaderMax)
                    EndAll();
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private void EndAll()
    {
        var noLeader = GrpcErrors.ToStatus(KvError.NoLeader);
        lock (_lock)
        {
            foreach (GrpcCall stream in _streams)
                stream.EndWith(noLeader);
            _streams.Clear();
        }
    }
}
