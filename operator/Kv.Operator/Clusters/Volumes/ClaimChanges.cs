using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Volumes;

/// <summary>The changes that the plan's actions make to a member's claim. Each method changes only the given object,
/// and the caller saves that object.</summary>
internal static class ClaimChanges
{
    /// <summary>Labels a claim as retained, which means that it is kept although its member or cluster is gone. If the
    /// claim holds this cluster's data, this method also notes what a later KvCluster of the same name needs in order
    /// to resume: that the claim's member was removed, or which members were voters when the cluster was
    /// deleted.</summary>
    public static void Retain(ClusterLayout layout, ClusterRecord record, V1PersistentVolumeClaim claim)
    {
        claim.SetLabel(Names.Retained, "true");
        if (RecordConverter.ParseId(claim.GetAnnotation(Names.InitializedFor)) != record.ClusterId)
            return;

        IEnumerable<MemberRecord> voters = record.Members.Where(member => member.Phase == MemberPhase.Ready);
        if (layout.Cluster.DeletionTimestamp() is null)
            claim.SetAnnotation(Names.Removed, "true");
        else if (voters.Any())
            claim.SetAnnotation(Names.Voters, string.Join(',', voters.Select(member => member.Name)));
    }

    /// <summary>Changes a claim that an earlier KvCluster has left behind so that the present KvCluster owns it, and a
    /// member can start from its data. The caller saves the claim.</summary>
    public static void Resume(ClusterLayout layout, V1PersistentVolumeClaim claim)
    {
        claim.Metadata.Labels?.Remove(Names.Retained);

        // The list of voters is removed, because it would be out of date if the operator missed the next deletion of
        // the cluster and so did not write a new list.
        claim.SetAnnotation(Names.Voters, null);
        claim.SetAnnotation(Names.Resumed, "true");
        claim.SetAnnotation(Names.ClusterUid, layout.Uid);
        claim.SetAnnotation(Names.Home, ClaimHome.Of(layout, claim).ToString());
    }

    /// <summary>Notes on a claim that it holds the data of the cluster with this ID, and on which volume that data was
    /// written, so that a later copy can be recognized. The caller saves the claim.</summary>
    public static void Mark(ClusterLayout layout, V1PersistentVolumeClaim claim, ulong clusterId)
    {
        claim.SetAnnotation(Names.InitializedFor, RecordConverter.FormatId(clusterId));
        claim.SetAnnotation(Names.Home, ClaimHome.Of(layout, claim).ToString());
    }

    /// <summary>Puts a fenced claim into service, as the volume of a member of the cluster with this ID. That happens
    /// when a restore or a standby's promotion has prepared the data. The caller saves the claim.</summary>
    public static void Use(ClusterLayout layout, V1PersistentVolumeClaim claim, ulong clusterId)
    {
        claim.SetLabel(Names.Retained, null);
        claim.SetAnnotation(Names.Fenced, null);
        claim.SetAnnotation(Names.Standby, null);
        Mark(layout, claim, clusterId);
    }

    /// <summary>Takes over a claim that holds a copy of another cluster's data, so that a new cluster's first member
    /// can start from it. The new cluster gets its own ID, so the claim names the original's ID and revision only as
    /// the origin of the copy. The caller saves the claim.</summary>
    public static void TakeCopy(ClusterLayout layout, V1PersistentVolumeClaim claim, ClusterAction.TakeCopy take)
    {
        Label(layout, claim, take.Member);
        Resume(layout, claim);
        claim.SetAnnotation(Names.InitializedFor, null);
        claim.SetAnnotation(Names.CopyOf, RecordConverter.FormatId(take.OriginalId));
        claim.SetAnnotation(Names.CopiedRevision, $"{take.Revision}");
    }

    /// <summary>Fences a claim, with an annotation that names the number of the restore. The caller saves the claim.
    /// </summary>
    public static void Fence(ClusterLayout layout, V1PersistentVolumeClaim claim, ClusterAction.FenceVolume fence)
    {
        Label(layout, claim, fence.Member);
        claim.SetLabel(Names.Retained, "true");
        claim.SetAnnotation(Names.Fenced, fence.Recovery.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Gives a claim the labels and the UID of this cluster. A claim that was copied under another name has
    /// the labels of its original, or no labels.</summary>
    private static void Label(ClusterLayout layout, V1PersistentVolumeClaim claim, string member)
    {
        foreach ((string key, string value) in layout.Labels())
            claim.SetLabel(key, value);
        claim.SetLabel(Names.Member, member);
        claim.SetAnnotation(Names.ClusterUid, layout.Uid);
    }

    /// <summary>Sets a claim's requested size to spec.storage.size. The caller saves the claim.</summary>
    public static void Grow(ClusterLayout layout, V1PersistentVolumeClaim claim)
    {
        claim.Spec.Resources ??= new V1VolumeResourceRequirements();
        claim.Spec.Resources.Requests ??= new Dictionary<string, ResourceQuantity>();
        claim.Spec.Resources.Requests["storage"] = new ExactQuantity(layout.Spec.Storage.Size);
    }
}
