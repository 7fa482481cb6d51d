using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Adds to the planner's model whether a pod or claim was restored or copied by another tool.</summary>
internal static class RestoredObjectReader
{
    /// <summary>Stands for the cluster ID of a claim that has none of the operator's annotations.</summary>
    private const ulong UnknownCluster = ulong.MaxValue;

    public static ObservedPod Add(ObservedPod read, V1Pod pod, ClusterLayout layout) => read with
    {
        IsLeftOver = !read.IsOurs && layout.IsNamedIn(pod) && pod.GetLabel(Names.Member) == pod.Name(),
        IsBeingRestored = !read.IsFinished && IsFilling(pod),
        DetachedAt = DetachedAt(pod),
        Inspection = InspectionPod.Read(pod, layout),
    };

    public static ObservedVolume Add(ObservedVolume read, V1PersistentVolumeClaim claim, ClusterLayout layout)
    {
        // A clone under another name has the labels and annotations of its source.
        if (!layout.IsMemberClaim(claim.Name()))
            return read with { IsOurs = false, IsLeftOver = false };

        ulong copyOf = read.MarkedFor == 0 ? RecordConverter.ParseId(claim.GetAnnotation(Names.CopyOf)) : 0;
        long revision = long.TryParse(claim.GetAnnotation(Names.CopiedRevision), out long copied) ? copied : 0;
        read = read with { CopyOf = copyOf, CopiedRevision = revision };
        if (read.IsLeftOver && copyOf != 0)
            return AsCopy(read) with { MarkedFor = copyOf }; // Its KvCluster was deleted before it had formed.

        var here = ClaimHome.Of(layout, claim);
        var home = ClaimHome.Read(claim);
        bool isFromVelero = claim.GetLabel(Names.VeleroRestore) is not null;
        bool isAtHome = home?.HasSameStorage(here, mayReuseNames: isFromVelero) == true;
        if (!read.IsOurs && layout.Spec.Storage.ResumeFrom == StorageSpec.Copy && !isAtHome)
            return AsCopy(read) with { MarkedFor = UnknownCluster };
        if (home is null)
        {
            bool isKnown = !read.IsLeftOver || read.MarkedFor == 0 || WasFormedHere(read, claim, layout);
            return read with
            {
                Origin = isKnown ? VolumeOrigin.Here : VolumeOrigin.Unknown,
                IsRestoredWithSpec = !read.IsRetained && isFromVelero,
            };
        }

        read = read with
        {
            IsRestoredWithSpec = !read.IsRetained && home.Uid != here.Uid && home.Bootstrap == here.Bootstrap,
        };
        if (isAtHome)
            return read;

        // In a cluster that has formed, the copy stays its member's volume, so that the member is replaced.
        bool staysOurs = read.IsOurs && (read.IsRetained || layout.Cluster.Status?.ClusterId is not null);
        return staysOurs ? read with { Origin = VolumeOrigin.Copy } : AsCopy(read);
    }

    /// <summary>Whether Velero has yet to fill the pod's volume.</summary>
    public static bool IsFilling(V1Pod pod) => (pod.Spec.InitContainers ?? []).Any(step => IsRestoring(pod, step.Name));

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

    /// <summary>Proves the origin of a claim that lacks the home annotation, if it still has its cluster's UID.
    /// </summary>
    private static bool WasFormedHere(ObservedVolume read, V1PersistentVolumeClaim claim, ClusterLayout layout) =>
        ClusterIds.WasFormedBy(read.MarkedFor, layout, claim.GetAnnotation(Names.ClusterUid));
}
