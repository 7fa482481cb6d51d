using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Recreates a missing pod with the same name and data. This changes no membership, so it is safe regardless
/// of other problems.</summary>
public static class ReattachRules
{
    /// <summary>Deletes a member's pod that cannot recover by itself, because it needs other settings or is in a
    /// terminal phase. Returns null if there is no such pod.</summary>
    public static ClusterAction? DeleteFailedPod(PlanContext context) =>
        context.FirstOf(context.Members.Select(member => DeleteFailedPod(context, member)));

    /// <summary>Deletes the given member's pod so that a later pass creates it again, if the pod fails and should get
    /// other settings, or if it is in a terminal phase. A finished pod that has only inspected the volume stays,
    /// because it holds the result. Returns null if the pod stays, is already terminating or does not exist.</summary>
    internal static ClusterAction? DeleteFailedPod(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { IsTerminating: false } pod)
            return null;
        if (TemplateRules.Change(context, member, pod) is { } templateChange)
            return templateChange;
        return pod is { IsFinished: true, Inspection: null }
            ? new ClusterAction.DeletePod(
                member.Name, pod.Uid, pod.Version, "The pod has stopped and will not restart.")
            : null;
    }

    /// <summary>Creates the missing pod of a member whose volume still has its data, so that the member starts again
    /// from that data. Returns null if no member needs such a pod.</summary>
    public static ClusterAction? Reattach(PlanContext context)
    {
        // A member gets a pod if it is in etcd's member list. It also gets a pod if that list is unavailable, because
        // its vote may then be needed to restore the quorum.
        IEnumerable<MemberContext> withoutPod = context.Members
            .Where(member => context.Observed.Members is null || member.Entry is not null)
            .Where(member => member is { Pod: null, HasData: true });
        return context.FirstOf(withoutPod.Select(member =>
            new ClusterAction.CreatePod(member.Name, PodStart.Resume, "", "The member has its data but no pod.")));
    }

    /// <summary>Waits until a member's terminating pod has been recreated, or returns null if no pod is terminating.
    /// Such a pod may serve until it exits, so the cluster would otherwise look fully reconciled.</summary>
    public static ClusterAction? AwaitTermination(PlanContext context) =>
        context.Ready.FirstOrDefault(member => member.Pod is { IsTerminating: true }) is { } member
            ? context.Wait($"pod {member.Name} to terminate and be recreated")
            : null;

    /// <summary>Handles a joining member whose claim is being deleted. Kubernetes keeps a claim while a pod uses it, so
    /// this method deletes the pod, and then waits until the claim is gone and a new claim can be created.</summary>
    internal static ClusterAction Unmount(PlanContext context, MemberContext member) =>
        member.Pod is { IsTerminating: false } pod
            ? new ClusterAction.DeletePod(member.Name, pod.Uid, pod.Version, "Its volume was deleted.")
            : context.Wait($"the volume of {member.Name} to be deleted");
}
