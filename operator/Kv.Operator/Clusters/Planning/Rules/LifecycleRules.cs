using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Handles deletion, pausing and invalid specs.</summary>
public static class LifecycleRules
{
    /// <summary>Takes the next step in deleting a cluster, whatever its state, or returns null if the cluster is not
    /// being deleted. The rule changes no membership, because the last members could not commit such a change. It
    /// deletes the pods first, and handles the volumes only once no process can write to them.</summary>
    public static ClusterAction? Delete(PlanContext context)
    {
        if (!context.Desired.IsDeleting)
            return null;
        if (!context.Observed.HasFinalizer)
            return new ClusterAction.Nothing("The cluster is deleted.");

        // A restore in the step Clearing, which swaps the old volumes for the restored one, is finished first. During
        // that step all volumes may be fenced, so a later KvCluster of this name would find no volume to resume from.
        if (context.Observed.Record.Recovery is { Step: RecoveryStep.Clearing, Member: not "" } recovery)
            return SwitchRules.Clear(context, recovery);

        ObservedPod[] pods = [.. context.Observed.Pods.Where(pod => pod.IsOurs && !IsAbandoned(context, pod))];
        if (pods.FirstOrDefault(pod => !pod.IsTerminating) is { } pod)
            return new ClusterAction.DeletePod(pod.Member, pod.Uid, pod.Version, "The cluster is being deleted.");
        if (pods.Length > 0)
            return context.Wait($"pod {pods[0].Member} to terminate");

        return RetainOrDeleteNextVolume(context) ??
            new ClusterAction.RemoveFinalizer("Cleanup is complete. Removing the finalizer.");
    }

    public static ClusterAction? Pause(PlanContext context) =>
        context.Desired.IsPaused
            ? new ClusterAction.Nothing("Reconciliation is paused. Set spec.paused to false to resume.")
            : null;

    /// <summary>Blocks the plan if the spec is invalid and no earlier valid spec is known. Returns null
    /// otherwise.</summary>
    public static ClusterAction? RefuseInvalid(PlanContext context) =>
        context.Desired.Problem is { } problem ? new ClusterAction.Blocked(BlockReason.InvalidSpec, problem) : null;

    /// <summary>Reports that the present spec is invalid, while the operator goes on with the last valid settings.
    /// Returns null if the present spec is in force.</summary>
    public static ClusterAction? ReportRefusal(PlanContext context) =>
        context.Desired.Refusal is { } refusal ? new ClusterAction.Blocked(BlockReason.InvalidSpec, refusal) : null;

    /// <summary>Handles the next member's claim while the KvCluster is being deleted. The claim is kept if
    /// spec.storage.retention.whenDeleted says so, or if it holds another cluster's data. Otherwise it is deleted, and
    /// the deletion is awaited. Returns null once every claim of the cluster is kept or gone.</summary>
    private static ClusterAction? RetainOrDeleteNextVolume(PlanContext context)
    {
        foreach (ObservedVolume volume in context.Observed.Volumes)
        {
            if (!volume.IsOurs || volume.IsRetained)
                continue;
            bool isKept = context.Desired.WhenDeleted == VolumeRetentionPolicy.Retain && !volume.IsTerminating;
            if (isKept)
            {
                return new ClusterAction.RetainVolume(
                    volume.Member, volume.Uid, "spec.storage.retention.whenDeleted is Retain.");
            }

            if (volume.HoldsOtherThan(context.Observed.Record.ClusterId) && !volume.IsTerminating)
                return new ClusterAction.RetainVolume(volume.Member, volume.Uid, "It holds another cluster's data.");

            return volume.IsTerminating
                ? context.Wait($"the volume of {volume.Member} to be deleted")
                : new ClusterAction.DeleteVolume(
                    volume.Member, volume.Uid, volume.Version, "The cluster is being deleted.");
        }

        return null;
    }

    /// <summary>Whether the pod belongs to a member that was already replaced, and is terminating on a dead node. A
    /// deletion does not wait for such a pod, because the pod may never end, and its volume is already set aside to be
    /// kept.</summary>
    private static bool IsAbandoned(PlanContext context, ObservedPod pod) =>
        pod is { IsTerminating: true, NodeDownSince: not null } && context.Observed.Record.Find(pod.Member) is null;
}
