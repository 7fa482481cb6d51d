using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Tells the user what ends the API server's refusal of an action.</summary>
public static class RefusalAdvice
{
    /// <summary>Returns the problem that the status reports for a refused action. The message quotes the API server,
    /// and then names any cure that depends on the kind of action.</summary>
    public static ClusterAction.Blocked Report(PlanContext context, RefusedAction refusal)
    {
        if (refusal.Problem.BlockReason != BlockReason.NotAllowed || CureFor(context, refusal) is not { } cure)
            return refusal.Problem;
        return refusal.Problem with { Why = $"{refusal.Problem.Why.TrimEnd('.')}. {cure}" };
    }

    private static string? CureFor(PlanContext context, RefusedAction refusal)
    {
        const string SkipSnapshot = "To upgrade without that snapshot, set spec.upgrade.snapshotBefore to false.";
        if (UpgradeRules.AwaitingSnapshot(context) is { } upgrade && refusal.CuredByVersion == upgrade.To)
        {
            return $"The version {upgrade.To} is allowed, but waits for the snapshot before the upgrade. " +
                SkipSnapshot;
        }

        return refusal.Action switch
        {
            ClusterAction.TakeSnapshot => $"The upgrade waits for this snapshot. Allow the snapshot. {SkipSnapshot}",
            ClusterAction.TakeLastSnapshot =>
                "The hibernation waits for this snapshot. Allow the snapshot, or annotate the cluster with " +
                $"{Names.HibernateWithoutSnapshot}=true.",
            _ when !RefusedAction.QuotesPolicy(refusal.Problem.Why) => null,
            ClusterAction.CreatePod or ClusterAction.RestartPod => RefusedAction.CureForPod,
            _ => "Change the policy so that it allows this request of the operator.",
        };
    }
}
