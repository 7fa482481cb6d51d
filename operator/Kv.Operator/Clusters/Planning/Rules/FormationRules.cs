using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Forms a new cluster from a single member, the seed. All later members join as learners, because a static
/// bootstrap of several members could split into separate clusters, and could not be changed halfway.</summary>
public static class FormationRules
{
    /// <summary>Adds the operator's finalizer to the KvCluster. Returns null if the finalizer is there or is not
    /// needed.</summary>
    public static ClusterAction? AddFinalizer(PlanContext context) =>
        context.Observed.HasFinalizer || !context.Desired.NeedsFinalizer
            ? null
            : new ClusterAction.AddFinalizer("Adding the finalizer to the new cluster.");

    /// <summary>Blocks the plan if a member's claim or pod belongs to another owner, because such objects must never be
    /// taken over, overwritten or deleted. A claim that a deleted KvCluster of this name left for a joining member is
    /// resolved without blocking, where possible. Returns null if all objects are this cluster's.</summary>
    public static ClusterAction? RefuseForeignObjects(PlanContext context)
    {
        foreach (MemberContext member in context.Members)
        {
            if (ResumeRules.ResolveCollision(context, member) is { } resolution)
                return resolution;
            if (member.Volume is { IsOurs: false })
            {
                string choice = context.HasFormed ? "" : $" To start from its data, set {ResumeRules.Field} to Copy.";
                return new ClusterAction.Blocked(
                    BlockReason.ForeignObject,
                    $"The PersistentVolumeClaim for {member.Name} already exists and does not belong to this " +
                    $"cluster. Delete it if its data is not needed, or give the KvCluster another name.{choice}");
            }

            if (member.Pod is { IsOurs: false } pod)
                return RefuseForeignPod(pod);
        }

        return null;
    }

    internal static ClusterAction.Blocked RefuseForeignPod(ObservedPod pod) => new(
        BlockReason.ForeignObject,
        $"The Pod {pod.Member} already exists and does not belong to this cluster. Delete the Pod.");

    /// <summary>Takes the next step in forming the cluster: records the first member, creates its volume and its pod,
    /// and records the cluster ID that the member reports. Returns null once the ID is known.</summary>
    public static ClusterAction? Bootstrap(PlanContext context)
    {
        if (context.HasFormed)
            return null;

        // A cluster that adopts a running etcd cluster joins that cluster instead of forming its own, unless a copied
        // volume has been chosen as its start.
        if (context.IsAdopting && !context.Observed.Volumes.Any(volume => volume.IsChosenCopy))
            return AdoptionRules.Begin(context);

        if (context.Members is not [{ } seed, ..])
        {
            // Retained claims that are annotated with a cluster ID show that this KvCluster has had data before. An
            // empty cluster must not silently take its place.
            bool hasFormerMembers =
                context.Observed.Volumes.Any(volume => volume is { IsOurs: true, IsRetained: true, MarkedFor: not 0 });
            if (hasFormerMembers)
            {
                return new ClusterAction.Blocked(
                    BlockReason.DataLost,
                    "The status of this cluster is lost, and only retained PersistentVolumeClaims of former members " +
                    "remain. If a restore set them aside, return to them with a KvRestore from oldVolumes. Otherwise " +
                    "create a new KvCluster from a snapshot, or delete those claims to start an empty cluster.");
            }

            int serial = context.NextFreeSerial();
            return PastRules.HoldFirstMember(context) ?? new ClusterAction.Join(
                context.Desired.MemberName(serial), serial, IsSeed: true, "It is the cluster's first member.");
        }

        // If the seed starts from a copy of another cluster's volume, it needs no snapshot, and its claim must not be
        // created again in another storage class.
        bool isCopy = seed.Volume is { IsChosenCopy: true };
        if (!isCopy && seed.Pod is null && context.Observed.SnapshotProblem is { } problem)
            return new ClusterAction.Blocked(BlockReason.RestoreFailed, problem);
        if (seed.Volume is null)
            return new ClusterAction.CreateVolume(seed.Name, "This is the cluster's first member.");
        if (seed.Volume.IsTerminating)
            return ReattachRules.Unmount(context, seed);
        if (!isCopy && VolumeRules.CorrectClass(context, seed) is { } correction)
            return correction;
        if (seed.Pod is null)
        {
            // The past is checked again, because spec.bootstrap may have been removed since the member was recorded.
            return PastRules.HoldFirstMember(context) ?? new ClusterAction.CreatePod(
                seed.Name, PodStart.FormCluster, "", "The first member forms the cluster.");
        }

        // If the seed cannot start, a larger volume or corrected pod settings from the spec may help.
        if ((VolumeRules.GrowFirst(context, seed) ?? ReattachRules.DeleteFailedPod(context)) is { } mending)
            return mending;

        if (seed.Pod.Problem == PodProblem.InitFailing)
        {
            string task = isCopy ? "detach its copied data" : "restore the snapshot";
            return new ClusterAction.Blocked(
                BlockReason.RestoreFailed,
                $"{seed.Name} cannot {task}: {seed.Pod.ProblemText}.{VolumeRules.SuffixOf(context, seed)}");
        }

        return seed.Answer is null || context.Observed.Members is null
            ? context.Wait($"{seed.Name} to form the cluster{seed.ProblemSuffix}")
            : RecordIdOfSeed(seed, context.Observed.Members);
    }

    /// <summary>Saves the cluster ID that the seed reports, which completes the forming of the cluster. Blocks the plan
    /// instead if the seed is not the only entry in the member list, because its volume then probably holds another
    /// cluster's data.</summary>
    private static ClusterAction RecordIdOfSeed(MemberContext seed, IReadOnlyList<MemberEntry> members)
    {
        bool isAlone = members.Count == 1 && members[0].Member == seed.Name;
        return isAlone
            ? new ClusterAction.RecordClusterId(seed.Answer!.ClusterId, $"{seed.Name} formed the cluster.")
            : new ClusterAction.Blocked(
                BlockReason.UnexpectedMembers,
                $"{seed.Name} should have formed a new cluster by itself, but reports an unexpected member list of " +
                $"size {members.Count}. Check whether its volume holds another cluster's data.");
    }
}
