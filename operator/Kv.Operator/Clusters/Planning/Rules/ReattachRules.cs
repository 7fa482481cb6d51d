using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Recreates a missing pod with the same name and data. This changes no membership, so it is safe regardless
/// of other problems.</summary>
public static class ReattachRules
{
    /// <summary>Deletes pods that cannot recover: those that need another template, and those in a terminal phase.
    /// </summary>
    public static ClusterAction? DeleteFailedPod(PlanContext context) =>
        context.Members.Select(member => DeleteFailedPod(context, member)).FirstOrDefault(action => action is not null);

    internal static ClusterAction? DeleteFailedPod(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { IsTerminating: false } pod)
            return null;
        return TemplateRules.Change(context, member, pod) ?? (pod is { IsFinished: true, Inspection: null }
            ? new ClusterAction.DeletePod(
                member.Name, pod.Uid, pod.Version, "The pod has stopped and will not restart.")
            : null);
    }

    public static ClusterAction? Reattach(PlanContext context)
    {
        foreach (MemberContext member in context.Members)
        {
            // If the member list is unavailable, this member's vote may be needed to restore quorum.
            bool isWanted = context.Observed.Members is null || member.Entry is not null;
            if (isWanted && member.Pod is null && member.HasData)
            {
                return new ClusterAction.CreatePod(
                    member.Name, PodStart.Resume, "", "The member has its data but no pod.");
            }
        }

        return null;
    }

    /// <summary>Waits for a terminating pod to be replaced. It may serve until it exits, so the cluster would otherwise
    /// look fully reconciled.</summary>
    public static ClusterAction? AwaitTermination(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Pod is { IsTerminating: true }) is { } member
            ? context.Wait($"pod {member.Name} to terminate and be recreated")
            : null;

    /// <summary>Handles a volume deleted while its member was joining. Deletes the pod to release the claim, so that a
    /// new one can be created.</summary>
    internal static ClusterAction Unmount(PlanContext context, MemberContext member) =>
        member.Pod is { IsTerminating: false } pod
            ? new ClusterAction.DeletePod(member.Name, pod.Uid, pod.Version, "Its volume was deleted.")
            : context.Wait($"the volume of {member.Name} to be deleted");
}
