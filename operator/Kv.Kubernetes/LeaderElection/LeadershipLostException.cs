namespace Kv.Kubernetes.LeaderElection;

/// <summary>Another may lead now. Whoever led must end its process: what it still has in hand is the other's.</summary>
public sealed class LeadershipLostException(string lease)
    : Exception($"Lost the leader election lease {lease}. Another replica may be the leader now.");
