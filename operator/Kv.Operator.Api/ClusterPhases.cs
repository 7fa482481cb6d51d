namespace Kv.Operator.Api;

/// <summary>The values of a KvCluster's status.phase that other programs act on. The operator also writes other
/// values.</summary>
public static class ClusterPhases
{
    public const string Paused = nameof(Paused);
    public const string Standby = nameof(Standby);
}
