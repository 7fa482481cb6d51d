using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Adds to the planner's model of a pod or a claim whether another tool, such as Velero, has restored or
/// copied that object.</summary>
internal static class RestoredObjectReader
{
    /// <summary>The value that takes the place of the cluster ID for a copied claim if the operator cannot tell which
    /// cluster wrote its data.</summary>
    private const ulong UnknownCluster = ulong.MaxValue;

    /// <summary>Adds whether a pod comes from an earlier KvCluster of the same name, and whether a backup tool is still
    /// filling its volume. Also adds the results of the containers that inspect or convert a copied volume.</summary>
    public static ObservedPod Add(ObservedPod read, V1Pod pod, ClusterLayout layout) => read with
    {
        IsLeftOver = !read.IsOurs && layout.IsNamedIn(pod) && pod.GetLabel(Names.Member) == pod.Name(),
        IsBeingRestored = !read.IsFinished && IsFilling(pod),
        DetachedAt = DetachedAt(pod),
        Inspection = InspectionPod.Read(pod, layout),
    };

    /// <summary>Decides whether a claim's data was written on this very volume, or was copied here, for example by
    /// Velero or from a volume snapshot. The planner must know that, because a copy may lack writes that its member has
    /// acknowledged, and may come from a cluster that still runs.</summary>
    /// <param name="read">The claim as it was converted from its own labels and annotations.</param>
    /// <returns>That value, with the origin of its data and with its ownership corrected.</returns>
    public static ObservedVolume Add(ObservedVolume read, V1PersistentVolumeClaim claim, ClusterLayout layout)
    {
        // A claim without a member's name is not this cluster's, even if it was cloned with the labels and annotations
        // of a member's claim.
        if (!layout.IsMemberClaim(claim.Name()))
            return read with { IsOurs = false, IsLeftOver = false };

        // MarkedFor is the ID of the cluster whose data the claim holds, or 0 if that is not noted yet. Until it is
        // noted, a copy from which a new cluster starts names the ID of its original cluster in CopyOf.
        ulong copyOf = read.MarkedFor == 0 ? RecordConverter.ParseId(claim.GetAnnotation(Names.CopyOf)) : 0;
        long revision = long.TryParse(claim.GetAnnotation(Names.CopiedRevision), out long copied) ? copied : 0;
        read = read with { CopyOf = copyOf, CopiedRevision = revision };

        // An earlier KvCluster chose to start from this claim, which holds a copy of another cluster's data, but was
        // deleted before it had formed.
        if (read.IsLeftOver && copyOf != 0)
            return AsCopy(read) with { MarkedFor = copyOf };

        // The annotation "home" names the claim and the volume in which the data was written. If it names other storage
        // than this claim's, the data was copied here.
        var here = ClaimHome.Of(layout, claim);
        var home = ClaimHome.Read(claim);
        bool isFromVelero = claim.GetLabel(Names.VeleroRestore) is not null;
        bool isAtHome = home?.HasSameStorage(here, mayReuseNames: isFromVelero) == true;
        if (!read.IsOurs && layout.Spec.Storage.ResumeFrom == StorageSpec.Copy && !isAtHome)
            return AsCopy(read) with { MarkedFor = UnknownCluster };

        // Without that annotation, the origin is unknown only for data that an earlier KvCluster has left behind, and
        // whose cluster ID does not prove that it was written here.
        if (home is null)
        {
            bool isKnown = !read.IsLeftOver || read.MarkedFor == 0 || WasFormedHere(read, claim, layout);
            return read with
            {
                Origin = isKnown ? VolumeOrigin.Here : VolumeOrigin.Unknown,
                IsRestoredWithSpec = !read.IsRetained && isFromVelero,
            };
        }

        // A claim with another UID than its annotation names was created again by a backup tool. If spec.bootstrap is
        // also the same as then, a new cluster should resume from the claim instead of bootstrapping again.
        read = read with
        {
            IsRestoredWithSpec = !read.IsRetained && home.Uid != here.Uid && home.Bootstrap == here.Bootstrap,
        };
        if (isAtHome)
            return read;

        // The claim's data was copied from another volume. If the cluster has formed, the claim still counts as its
        // member's volume, so that the plan replaces that member.
        bool staysOurs = read.IsOurs && (read.IsRetained || layout.Cluster.Status?.ClusterId is not null);
        return staysOurs ? read with { Origin = VolumeOrigin.Copy } : AsCopy(read);
    }

    /// <summary>Whether the pod has an init container that waits for Velero to fill its volume, and that container has
    /// not succeeded yet.</summary>
    public static bool IsFilling(V1Pod pod) => (pod.Spec.InitContainers ?? []).Any(step => IsRestoring(pod, step.Name));

    /// <summary>Returns when the init container that converts another cluster's copied data for a new cluster has
    /// succeeded. The result is the largest possible time while that container makes its first attempt, and otherwise
    /// null.</summary>
    private static DateTimeOffset? DetachedAt(V1Pod pod) =>
        pod.Status.InitContainerStatuses?.FirstOrDefault(each => each.Name == VolumePreparation.DetachContainer) switch
        {
            { State.Running: not null, RestartCount: 0 } => DateTimeOffset.MaxValue,
            { State.Terminated: { ExitCode: 0, FinishedAt: { } end } } => ObservedStateReader.TimeOf(end),
            _ => null,
        };

    private static ObservedVolume AsCopy(ObservedVolume read) =>
        read with { IsOurs = false, IsLeftOver = true, Origin = VolumeOrigin.Copy };

    private static bool IsRestoring(V1Pod pod, string step) => step is "restore-wait" or "restic-wait" &&
        pod.Status.InitContainerStatuses?.FirstOrDefault(status => status.Name == step)
            is not { State.Terminated.ExitCode: 0 };

    /// <summary>Whether a claim's data was written by a cluster of this name and namespace, for a claim that lacks the
    /// annotation which says where its data was written. That can be proven only if the claim still names the UID of
    /// its KvCluster, because a cluster's ID is derived from that UID.</summary>
    private static bool WasFormedHere(ObservedVolume read, V1PersistentVolumeClaim claim, ClusterLayout layout) =>
        ClusterIds.WasFormedBy(read.MarkedFor, layout, claim.GetAnnotation(Names.ClusterUid));
}
