using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Status;

/// <summary>What earlier passes have found about how the voters are spread over Kubernetes nodes and zones. The
/// condition FaultTolerant is the only place where the status stores these facts.</summary>
/// <param name="Last">The stored value of that condition; null if the status lacks the condition.</param>
/// <param name="AtRiskSince">The time since which the loss of one node or zone would cost the quorum; null if the last
/// assessment found no such risk.</param>
internal sealed record StoredFaultTolerance(Assessment? Last, DateTimeOffset? AtRiskSince)
{
    /// <summary>Reads from the condition FaultTolerant what the last reconcile pass has found about the spread of the
    /// voters over nodes and zones, and since when that condition has been false.</summary>
    public static StoredFaultTolerance Read(KvClusterStatus? status)
    {
        V1Condition? condition = StoredConditions.Find(status, FaultTolerance.ConditionType);
        if (condition is null)
            return new StoredFaultTolerance(Last: null, AtRiskSince: null);

        var since = DateTime.SpecifyKind(condition.LastTransitionTime, DateTimeKind.Utc);
        var last = Assessment.Of(condition.Status == "True", condition.Reason ?? "", condition.Message ?? "");
        return new StoredFaultTolerance(last, condition.Status == "False" ? new DateTimeOffset(since) : null);
    }
}
