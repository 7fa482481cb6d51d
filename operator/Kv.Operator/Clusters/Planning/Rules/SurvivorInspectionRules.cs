using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Finds out how far the logs of silent survivors reach, while a KvRestore compares the sources for a
/// recovery. A member that has restarted without a quorum answers no request, and it locks its files. So its pod is
/// replaced with one that only reads the volume. The member gets its own pod back when the KvRestore has a plan or
/// ends.</summary>
public static class SurvivorInspectionRules
{
    /// <summary>Stops a silent survivor, or creates the pod that inspects its volume. Returns null if no KvRestore
    /// needs that, or if all inspections have begun.</summary>
    public static ClusterAction? Inspect(PlanContext context) =>
        context.FirstOf(InProgress(context).Select(ClusterAction? (member) => member.Pod switch
        {
            null => new ClusterAction.InspectVolume(member.Name, member.Volume!.Uid, "A recovery compares its log."),
            { Inspection: null, IsTerminating: false } pod =>
                RecoveryRules.DeletePod(pod, "It does not answer, and a recovery must compare its log."),
            _ => null,
        }));

    /// <summary>Whether the volume of a voter with data must be inspected to learn its log, and can be. A ready pod is
    /// never stopped for that, because it may serve clients although the operator cannot reach it.</summary>
    public static bool IsInspectable(PlanContext context, MemberContext survivor)
    {
        bool isRefused = context.Observed.Refusals.Any(
            refusal => refusal.Action is ClusterAction.InspectVolume inspect && inspect.Member == survivor.Name);
        bool mayStop = survivor.Pod is { ReadySince: null, NodeDownSince: null, Problem: not PodProblem.Unschedulable };
        bool isStopped = survivor.Pod is null or { Inspection: not null };
        return survivor.Answer is null && !isRefused && (mayStop || isStopped);
    }

    /// <summary>Whether an inspection pod must stay, because a KvRestore has yet to use its result.</summary>
    internal static bool Holds(PlanContext context, ObservedPod pod) =>
        InProgress(context).Any(member => member.Pod == pod && pod.Inspection?.ClaimUid == member.Volume!.Uid);

    private static IEnumerable<MemberContext> InProgress(PlanContext context) =>
        context is { Observed: { AreSurvivorsCompared: true, Record.Recovery: null }, HasLostQuorum: true }
            ? RestoreChecks.Survivors(context).Where(member => IsInspectable(context, member))
            : [];
}
