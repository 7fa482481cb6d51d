namespace Kv.Operator.Clusters.Model;

/// <summary>What a cluster's KvSnapshots and KvUsers add to its status. It does not affect the plan.</summary>
/// <param name="NewestSnapshot">When the newest verified snapshot was completed; null if there is none.</param>
public sealed record RelatedState(DateTime? NewestSnapshot, IReadOnlyList<Assessment> Problems)
{
    public static RelatedState None { get; } = new(NewestSnapshot: null, []);
}
