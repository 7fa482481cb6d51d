using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Permanent failures of a three-member cluster, and the user actions that recover from them.</summary>
internal static class Disasters
{
    /// <summary>Permanently loses two members: one volume is deleted and another is unreadable.</summary>
    public static void LoseQuorum(Harness harness)
    {
        harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1");
        harness.Kubelet.Problems["demo-2"] = PodProblem.Crashing;
        foreach (string member in new[] { "demo-1", "demo-2" })
            harness.Api.MarkDeleted<V1Pod>(member);
        harness.Kubelet.Tick();
    }

    /// <summary>Sets every member's database size.</summary>
    public static void SetDatabaseSizes(Harness harness, long bytes)
    {
        foreach (MemberListItem line in harness.Members.Members)
            harness.Members.StoreBytes[SimulatedMembers.HostOf(line)] = bytes;
    }

    /// <summary>Asks for a restore, and confirms its plan as soon as that appears.</summary>
    public static void Restore(Harness harness, RestoreOrigin from)
    {
        harness.Restores.Confirms = true;
        harness.Restores.Ask("recovery", from);
    }

    public static void Recover(Harness harness, string survivor) =>
        Restore(harness, new RestoreOrigin { Survivor = new() { Member = survivor } });

    /// <summary>Asks for an image, and turns off the checks that would refuse its release.</summary>
    public static void ForceImage(Harness harness, string image) => harness.Change(cluster =>
    {
        cluster.SetAnnotation(Names.AllowUnsupportedUpgrade, "true");
        cluster.Spec.Image = image;
    });

    public static BootstrapSpec Begin(string snapshot) =>
        new() { FromSnapshot = new SnapshotSource { Name = snapshot } };

    /// <summary>A schedule that provides a snapshot destination.</summary>
    public static SnapshotScheduleSpec Nightly() => new()
    {
        Schedule = "0 3 * * *",
        Destination = { S3 = new S3Destination { Bucket = "backups" } },
    };

    /// <summary>Adds a completed snapshot on a volume.</summary>
    public static void AddSnapshot(Harness harness)
    {
        harness.Api.Add(new V1PersistentVolumeClaim
        {
            Metadata = new() { Name = "backups", NamespaceProperty = "default" },
            Spec = new V1PersistentVolumeClaimSpec
            {
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity> { ["storage"] = "5Gi" },
                },
            },
        });
        harness.Api.Add(new V1KvSnapshot
        {
            Metadata = new() { Name = "daily", NamespaceProperty = "default" },
            Spec = new KvSnapshotSpec
            {
                Cluster = "demo",
                Destination = { PersistentVolumeClaim = new ClaimDestination { ClaimName = "backups" } },
            },
            Status = new KvSnapshotStatus { Phase = "Done", Location = "demo/daily.db" },
        });
    }
}
