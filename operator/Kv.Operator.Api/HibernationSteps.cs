namespace Kv.Operator.Api;

/// <summary>The values of a KvCluster's status.hibernation.step.</summary>
public static class HibernationSteps
{
    public const string TakingSnapshot = nameof(TakingSnapshot);
    public const string Stopping = nameof(Stopping);
    public const string Asleep = nameof(Asleep);
    public const string Waking = nameof(Waking);
}
