namespace Kv.Kubernetes.LeaderElection;

/// <summary>Another process may be the leader now. This process must exit without finishing its work.</summary>
public sealed class LeadershipLostException(string lease)
    : Exception($"Lost the leader election lease {lease}. Another replica may be the leader now.");
