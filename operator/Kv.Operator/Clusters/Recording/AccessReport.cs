using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Distinguishes a cluster that denies the operator access from one that is down. The readiness probe needs a
/// quorum but no credentials, so the pods show whether clients are served.</summary>
internal static class AccessReport
{
    /// <summary>Whether the cluster serves clients while the operator can learn nothing from its members.</summary>
    public static bool IsLockedOut(DesiredCluster desired, Observation observation)
    {
        if (observation.Denial is null || observation.Observed.Members is not null)
            return false;
        var context = new PlanContext(desired, observation.Observed);
        MemberContext[] voters =
            [.. context.Members.Where(member => !context.HasFormed || member.Record.Phase != MemberPhase.Joining)];
        return new Quorum(voters.Length, voters.Count(IsReady)).Holds;
    }

    public static bool IsReady(MemberContext member) => member.Pod is { IsTerminating: false, ReadySince: not null };

    /// <summary>Adds the denial to a step. Steps that need no access, such as recreating a pod, still run.</summary>
    public static Step Add(Step step, Observation observation, bool isLockedOut)
    {
        step = step with { IsLockedOut = isLockedOut };
        if (observation.Denial is not { } denial || step.Desired is not { IsPaused: false, Problem: null })
            return step;
        var denied = new ClusterAction.Blocked(BlockReason.AccessDenied, denial);
        return step.Action is ClusterAction.Nothing || step.IsLastResort || (isLockedOut && step.Action.IsPassive)
            ? step with { Action = denied }
            : step with { Beside = step.Beside ?? denied };
    }
}
