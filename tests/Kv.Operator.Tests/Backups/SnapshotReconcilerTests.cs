using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

[Quick]
public sealed class SnapshotReconcilerTests
{
    [Fact]
    public async Task One_job_takes_the_snapshot_and_its_result_becomes_the_status()
    {
        using var harness = new SnapshotHarness();
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim());

        await harness.StepAsync();

        KvSnapshotStatus status = harness.Only.Status;
        Assert.Equal(
            ("Done", 7, 512, "ab", true, "demo/one.db"),
            (status.Phase, status.Revision, status.Size, status.Sha256, status.Verified, status.Location));
        Assert.Equal("Verified", Assert.Single(status.Conditions!).Reason);
        Assert.Equal(1, harness.CallFaultInjector.CountOf("create V1Job"));
        Assert.Equal(["Running", "Verified"], harness.Events.Select(each => each.Split(' ')[0]));
        V1PodSpec pod = Assert.Single(harness.Api.All<V1Job>()).Spec.Template.Spec!;
        Assert.True(pod.SecurityContext!.RunAsNonRoot);
        Assert.False(pod.AutomountServiceAccountToken);
        Assert.True(pod.Containers![0].SecurityContext!.ReadOnlyRootFilesystem);
    }

    [Fact]
    public async Task A_missing_prerequisite_is_reported_and_awaited()
    {
        using var harness = new SnapshotHarness();
        harness.AddSnapshot(SnapshotHarness.ToS3());
        await harness.StepAsync(2);
        Assert.Equal(("Pending", "SecretMissing"), (harness.Only.Status.Phase, SnapshotReport.ReasonOf(harness.Only)));

        harness.Api.Add(new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = "access", NamespaceProperty = "default" },
            Data = new Dictionary<string, byte[]> { ["accessKeyId"] = Encoding.UTF8.GetBytes("a") },
        });
        await harness.StepAsync(2);
        Assert.Equal("The Secret access is missing secretAccessKey.", harness.Only.Status.Message);

        harness.Api.Change<V1Secret>("access", secret => secret.Data!["secretAccessKey"] = Encoding.UTF8.GetBytes("b"));
        await harness.StepAsync();
        Assert.Equal("Done", harness.Only.Status.Phase);
        Assert.Equal("s3://bucket/default/demo/one.db", harness.Only.Status.Location);
    }

    [Fact]
    public async Task A_missing_cluster_or_PVC_is_reported()
    {
        using var harness = new SnapshotHarness();
        harness.AddSnapshot(SnapshotHarness.ToClaim());
        await harness.StepAsync(2);
        Assert.Equal("ClaimMissing", SnapshotReport.ReasonOf(harness.Only));

        harness.Api.Remove<V1KvCluster>("demo");
        await harness.StepAsync(2);
        Assert.Equal("ClusterMissing", SnapshotReport.ReasonOf(harness.Only));
    }

    [Fact]
    public async Task A_failed_job_is_reported_with_its_error_and_not_repeated()
    {
        using var harness = new SnapshotHarness { DoJobsFail = true };
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim());

        await harness.StepAsync();

        Assert.Equal(
            ("Failed", "The snapshot failed: the disk is on fire"),
            (harness.Only.Status.Phase, harness.Only.Status.Message));
        Assert.Equal(1, harness.CallFaultInjector.CountOf("create V1Job"));
    }

    [Fact]
    public async Task A_job_is_rerun_if_its_result_was_lost_with_its_pods()
    {
        using var harness = new SnapshotHarness();
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim());
        await harness.StepAsync(1);
        foreach (V1Pod pod in harness.Api.All<V1Pod>())
            harness.Api.Remove<V1Pod>(pod.Name());

        await harness.StepAsync();

        Assert.Equal("Done", harness.Only.Status.Phase);
        Assert.Equal(2, harness.CallFaultInjector.CountOf("create V1Job"));
    }

    [Theory]
    [InlineData(SnapshotDeletion.Retain, 1)]
    [InlineData(SnapshotDeletion.Delete, 0)]
    public async Task The_stored_file_follows_the_deletion_policy(
        SnapshotDeletion policy, int left)
    {
        using var harness = new SnapshotHarness();
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim(), policy);
        await harness.StepAsync();

        harness.Delete("one");
        await harness.StepAsync();

        Assert.Empty(harness.Snapshots);
        Assert.Equal(left, harness.Kept.Count);
    }

    [Fact]
    public async Task An_undeletable_file_blocks_finalization_until_the_policy_is_Retain()
    {
        using var harness = new SnapshotHarness();
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim(), SnapshotDeletion.Delete);
        await harness.StepAsync();
        harness.DoJobsFail = true;
        harness.Delete("one");
        await harness.StepAsync();
        Assert.Contains("DeletionFailed The snapshot could not be deleted: the disk is on fire", harness.Events);

        harness.Api.Change<V1KvSnapshot>("one", each => each.Spec.DeletionPolicy = SnapshotDeletion.Retain);
        await harness.StepAsync();

        Assert.Empty(harness.Snapshots);
        Assert.Single(harness.Kept);
    }

    /// <summary>Deleting a namespace deletes its objects in any order, often the Secret before the snapshot.</summary>
    [Fact]
    public async Task A_missing_Secret_does_not_block_namespace_deletion()
    {
        using var harness = new SnapshotHarness();
        harness.AddSecret();
        harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await harness.StepAsync();
        Assert.Equal("Done", harness.Only.Status.Phase);

        harness.Api.Remove<V1Secret>("access");
        harness.Delete("one");
        await harness.StepAsync();
        Assert.Single(harness.Snapshots);
        Assert.StartsWith(
            "DeletionBlocked The snapshot file cannot be deleted. The Secret access does not exist", harness.Events[^1],
            StringComparison.Ordinal);

        harness.Api.IsEnding = true;
        await harness.StepAsync();
        Assert.Empty(harness.Snapshots);
    }

    /// <summary>The requested image may be broken, which is the reason for taking the snapshot.</summary>
    [Fact]
    public async Task Jobs_run_the_image_that_all_members_have_run()
    {
        using var harness = new SnapshotHarness();
        harness.Api.Change<V1KvCluster>("demo", cluster =>
        {
            cluster.Spec.Image = "crashes:3.7.2";
            cluster.Spec.Upgrade = new UpgradeSpec { SnapshotBefore = false };
            cluster.Status.Image = "runs:3.7.1";
        });
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim(), SnapshotDeletion.Delete);
        await harness.StepAsync();
        Assert.Equal("runs:3.7.1", ImageOf(Assert.Single(harness.Api.All<V1Job>())));

        harness.Delete("one");
        await harness.StepAsync();
        Assert.Equal("runs:3.7.1", ImageOf(Assert.Single(harness.Api.All<V1Job>())));
    }

    private static string? ImageOf(V1Job job) => job.Spec.Template.Spec!.Containers![0].Image;

    /// <summary>Injects the fault at every write, from the KvSnapshot's creation to its deletion.</summary>
    [Theory]
    [InlineData(CallFault.DiesBefore)]
    [InlineData(CallFault.DiesAfter)]
    [InlineData(CallFault.LostAfter)]
    [InlineData(CallFault.ServerFault)]
    [InlineData(CallFault.Conflict)]
    public async Task A_snapshot_is_taken_and_deleted_despite_a_fault_in_any_write(CallFault fault)
    {
        int number = 0;
        bool isHit;
        do
        {
            number++;
            isHit = false;
            using var harness = new SnapshotHarness();
            harness.AddClaim();
            harness.AddSnapshot(SnapshotHarness.ToClaim(), SnapshotDeletion.Delete);
            Func<Call, CallFault> strike = CallFaultStrategies.AtWrite(number, fault);
            harness.CallFaultInjector.Strike = call =>
            {
                CallFault befalls = strike(call);
                isHit |= befalls != CallFault.None;
                return befalls;
            };

            await harness.StepAsync(20);
            Assert.Equal("Done", harness.Only.Status.Phase);
            Assert.Single(harness.Kept);
            harness.Delete("one");
            await harness.StepAsync(20);

            Assert.Empty(harness.Snapshots);
            Assert.Empty(harness.Kept);
            Assert.True(number < 100, "It never ends.");
        }
        while (isHit);
        Assert.True(number > 6, "Hardly anything was written.");
    }
}
