using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using static Kv.Operator.Clusters.Planning.Rules.RecoveryRules;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Rebuilds a cluster from one remaining member, the survivor. The other members' volumes are fenced (taken
/// out of use) first, so that those members can never form a second majority.</summary>
internal static class SurvivorRules
{
    /// <summary>Takes the other members and their volumes out of use, and starts the survivor in a mode that makes it
    /// the only member.</summary>
    public static ClusterAction Force(PlanContext context, RecoveryRecord recovery)
    {
        if (FenceOthers(context, recovery, member => member != recovery.Member) is { } action)
            return action;

        MemberContext? survivor = context.Members.FirstOrDefault(member => member.Name == recovery.Member);
        if (survivor is not { HasData: true })
        {
            return new ClusterAction.Blocked(
                BlockReason.RecoveryFailed,
                $"The volume of the survivor {recovery.Member} is lost. Request a recovery from a snapshot instead.");
        }

        if (survivor.Pod is not { } pod)
        {
            return new ClusterAction.CreatePod(
                survivor.Name,
                PodStart.Survive,
                "",
                "The survivor backs up its data and starts as a single-member cluster.");
        }

        if (pod.IsTerminating)
            return AwaitEnd(context, pod);

        // A pod carries the number of the recovery that started it with --force-new-cluster, or 0 if none did.
        if (pod.Recovery != recovery.Number)
            return DeletePod(pod, "The pod was not created for this recovery.");
        if (UnblockSurvivor(context, survivor) is { } mending)
            return mending;
        if (pod.Problem == PodProblem.InitFailing)
        {
            return new ClusterAction.Blocked(
                BlockReason.RecoveryFailed,
                $"The survivor {survivor.Name} cannot start: " +
                $"{pod.ProblemText}.{VolumeRules.SuffixOf(context, survivor)}");
        }

        return IsAlone(context, survivor)
            ? new ClusterAction.AdvanceRecovery(RecoveryStep.Restarting, $"{survivor.Name} is now the only member.")
            : context.Wait($"{survivor.Name} to start as a single-member cluster{survivor.ProblemSuffix}");
    }

    /// <summary>Restarts the survivor with normal settings, once it is the only member, so that other members can join
    /// it.</summary>
    public static ClusterAction Restart(PlanContext context, RecoveryRecord recovery)
    {
        MemberContext? survivor = context.Members.FirstOrDefault(member => member.Name == recovery.Member);
        if (survivor is not { HasData: true })
            return new ClusterAction.AdvanceRecovery(RecoveryStep.Forcing, "The survivor has lost its data.");
        if (survivor.Pod is not { } pod)
        {
            return new ClusterAction.CreatePod(
                survivor.Name, PodStart.Resume, "", "The survivor is now the only member and starts normally.");
        }

        if (pod.IsTerminating)
            return AwaitEnd(context, pod);

        // A pod with a recovery's number was started with --force-new-cluster, and must not keep that flag.
        if (pod.Recovery != 0)
            return DeletePod(pod, "The survivor must leave recovery mode before other members join.");
        if (UnblockSurvivor(context, survivor) is { } mending)
            return mending;
        return IsAlone(context, survivor)
            ? new ClusterAction.AdvanceRecovery(RecoveryStep.Ending, $"The survivor {survivor.Name} is healthy.")
            : context.Wait($"{survivor.Name} to become healthy{survivor.ProblemSuffix}");
    }

    /// <summary>Applies a change of the spec that may let the survivor start, such as a larger volume or new pod
    /// settings. Returns null if there is no such change. The recovery must do this itself, because no later rule runs
    /// until the survivor serves.</summary>
    private static ClusterAction? UnblockSurvivor(PlanContext context, MemberContext survivor) =>
        VolumeRules.GrowFirst(context, survivor) ?? ReattachRules.DeleteFailedPod(context, survivor);

    private static bool IsAlone(PlanContext context, MemberContext survivor) =>
        context.Observed.Members is [{ } only] && only.Member == survivor.Name && survivor.IsHealthy;
}
