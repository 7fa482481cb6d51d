using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>Snapshot Jobs in namespaces with quotas, sidecars and other obstacles.</summary>
[Quick]
public sealed class SnapshotJobTests : IDisposable
{
    private const string Large = """{"resources":{"limits":{"cpu":"2","memory":"4Gi","ephemeral-storage":"1Mi"}}}""";

    private readonly SnapshotHarness _harness = new();

    public SnapshotJobTests()
    {
        _harness.AddSecret();
        _harness.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
    }

    private V1Job Job => Assert.Single(_harness.Api.All<V1Job>());

    private V1Container Container => Job.Spec.Template.Spec!.Containers![0];

    [Theory]
    [InlineData("{}", "100m 128Mi", "")]
    [InlineData(Large, "100m 128Mi", "2 2Gi")]
    [InlineData("""{"resources":{"requests":{"cpu":"10m"},"limits":{"memory":"64Mi"}}}""", "10m 64Mi", "64Mi")]
    [InlineData("""{"snapshots":{"resources":{"limits":{"memory":"3Gi"}}}}""", "", "3Gi")]
    public async Task Resources_follow_the_cluster(string spec, string requests, string limits)
    {
        SetCluster(spec);

        await _harness.StepAsync();

        Assert.Equal((requests, limits), Resources());
    }

    [Theory]
    [InlineData("{}", 100, false, "100m 128Mi")]
    [InlineData("{}", 4096, false, "100m 128Mi")]
    [InlineData("{}", 8192, false, "100m 128Mi 2Gi")]
    [InlineData("{}", 8192, true, "100m 128Mi")]
    [InlineData("""{"snapshots":{"resources":{"requests":{"cpu":"1"}}}}""", 8192, false, "1 2Gi")]
    [InlineData("""{"snapshots":{"resources":{"requests":{"ephemeral-storage":"9Gi"}}}}""", 8192, false, "9Gi")]
    public async Task A_large_snapshot_requests_ephemeral_storage_if_the_namespace_admits_it(
        string spec, long mebibytes, bool isRejected, string requests)
    {
        SetCluster(spec);
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Status.Members![0].DbSize = mebibytes << 20);
        _harness.Api.Forbids = entity => isRejected &&
            entity is V1Pod { Spec.Containers: [{ Resources.Requests: { } asked }] } &&
            asked.ContainsKey("ephemeral-storage") ? "quota" : null;

        await _harness.StepAsync();

        Assert.Equal(requests, Resources().Requests);
    }

    [Theory]
    [InlineData("ca.crt", "Done")]
    [InlineData("ca.crt accessKeyId", "Pending")]
    public async Task With_workload_identity_the_Secret_holds_only_the_CA(string keys, string phase)
    {
        using var harness = new SnapshotHarness();
        harness.AddSecret();
        harness.Api.Change<V1Secret>(
            "access", secret => secret.Data = keys.Split(' ').ToDictionary(key => key, _ => new byte[1]));
        harness.AddSnapshot(SnapshotHarness.ToS3());
        await harness.StepAsync();

        Assert.Equal(phase, harness.Only.Status.Phase);
        Assert.DoesNotContain(
            harness.Api.All<V1Job>().SelectMany(job => job.Spec.Template.Spec!.Containers![0].Env!),
            variable => variable.ValueFrom?.SecretKeyRef is { Optional: not true });
    }

    [Fact]
    public async Task If_small_requests_are_rejected_the_job_gets_the_resources_of_a_member()
    {
        SetCluster(Large);
        _harness.Api.Forbids = entity =>
            entity is V1Pod { Spec.Containers: [{ Resources.Requests: not null }] } ? "minimum cpu is 1" : null;

        await _harness.StepAsync();

        Assert.Equal(("", "2 4Gi"), Resources());
    }

    [Fact]
    public async Task A_snapshot_can_have_its_own_resources_and_workload_identity()
    {
        SetCluster(Large);
        _harness.Api.Change<V1KvSnapshot>("one", each => each.Spec = KubernetesJson.Deserialize<KvSnapshotSpec>("""
            { "cluster": "demo", "destination": { "s3": { "bucket": "bucket" } },
              "serviceAccountName": "backup", "resources": { "requests": { "cpu": "1" } } }
            """));

        await _harness.StepAsync();

        Assert.Equal(("1", ""), Resources());
        Assert.Equal("backup", Job.Spec.Template.Spec!.ServiceAccountName);
        Assert.DoesNotContain(Container.Env!, each => each.ValueFrom is not null);
    }

    [Fact]
    public async Task The_pod_has_the_settings_of_the_members_except_their_anti_affinity()
    {
        SetCluster("""
            { "podMetadata": { "labels": { "team": "a" }, "annotations": { "inject": "false" } },
              "scheduling": { "serviceAccountName": "store", "priorityClassName": "high",
                              "affinity": { "nodeAffinity": {}, "podAntiAffinity": {} } } }
            """);

        await _harness.StepAsync();

        (V1ObjectMeta metadata, V1PodSpec pod) = (Job.Spec.Template.Metadata!, Job.Spec.Template.Spec!);
        Assert.Equal(("a", "false"), (metadata.Labels!["team"], metadata.Annotations!["inject"]));
        Assert.Equal(("store", "high"), (pod.ServiceAccountName, pod.PriorityClassName));
        Assert.True(pod.Affinity is { NodeAffinity: not null, PodAntiAffinity: null });
    }

    [Theory]
    [InlineData("FailedCreate", "exceeded quota: team")]
    [InlineData("FailedAttachVolume", "the volume is used by another node")]
    public async Task Why_a_pod_does_not_start_is_reported_within_a_minute(string reason, string text)
    {
        _harness.AreJobsStuck = true;
        await _harness.StepAsync(2);
        var pod = new V1Pod { Metadata = Job.Spec.Template.Metadata! };
        pod.AddOwnerReference(Job.MakeOwnerReference());
        bool hasPod = reason != "FailedCreate";
        if (hasPod)
            _harness.Api.Add(pod);
        V1ObjectReference about = hasPod ? pod.MakeObjectReference() : Job.MakeObjectReference();
        _harness.Api.Add(new Corev1Event { InvolvedObject = about, Type = "Warning", Reason = reason, Message = text });

        await _harness.StepAsync(30);

        Assert.EndsWith($"({reason}): {text}", _harness.Only.Status.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ImagePullBackOff", true)]
    [InlineData("CreateContainerConfigError", null)]
    public async Task Only_a_failed_pull_counts_as_a_missing_image_until_a_pod_starts(string reason, bool? lacksImage)
    {
        _harness.AreJobsStuck = true;
        await _harness.StepAsync(2);
        var waiting = new V1ContainerState { Waiting = new() { Reason = reason, Message = "(ErrImagePull)" } };
        AddPod("first", waiting);
        await _harness.StepAsync(2);
        Assert.Equal(lacksImage, _harness.Only.Status.JobLacksImage);

        _harness.Api.Remove<V1Pod>("first");
        await _harness.StepAsync(2);
        Assert.Equal(lacksImage, _harness.Only.Status.JobLacksImage);

        AddPod("second", new V1ContainerState { Running = new() });
        await _harness.StepAsync(2);
        Assert.Null(_harness.Only.Status.JobLacksImage);

        void AddPod(string name, V1ContainerState state)
        {
            var pod = new V1Pod { Metadata = Job.Spec.Template.Metadata!, Spec = Job.Spec.Template.Spec! };
            pod.Metadata.Name = name;
            pod.Status = new() { ContainerStatuses = [new() { Name = Container.Name, State = state }] };
            pod.AddOwnerReference(Job.MakeOwnerReference());
            _harness.Api.Add(pod);
        }
    }

    [Fact]
    public async Task A_sidecar_delays_neither_the_snapshot_nor_its_deletion()
    {
        _harness.HasSidecar = true;
        await _harness.StepAsync();
        Assert.Equal("Done", _harness.Only.Status.Phase);
        Assert.Empty(_harness.Api.All<V1Job>());

        _harness.Delete("one");
        await _harness.StepAsync();
        Assert.Empty(_harness.Snapshots);
        Assert.Empty(_harness.Kept);
    }

    [Fact]
    public async Task A_failed_pod_with_a_sidecar_is_deleted_and_its_error_is_kept()
    {
        (_harness.HasSidecar, _harness.DoJobsFail) = (true, true);
        await _harness.StepAsync();
        V1Pod pod = Assert.Single(_harness.Api.All<V1Pod>());
        Assert.NotNull(pod.DeletionTimestamp());

        _harness.Api.Remove<V1Pod>(pod.Name());
        _harness.Api.Change<V1Job>(
            Job.Name(), job => job.Status.Conditions = [new V1JobCondition { Type = "Failed", Status = "True" }]);
        await _harness.StepAsync();
        Assert.Equal("The snapshot failed: the disk is on fire", _harness.Only.Status.Message);
    }

    [Fact]
    public async Task An_upgrade_reports_the_error_of_a_snapshot_that_is_still_retrying()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster =>
        {
            cluster.Spec.Upgrade = new UpgradeSpec { Destination = SnapshotHarness.ToS3() };
            cluster.Spec.Image = "good:3.7.2";
        });

        await harness.StepUntilAsync(() =>
        {
            foreach (V1KvSnapshot snapshot in harness.Api.All<V1KvSnapshot>())
            {
                harness.Api.Change<V1KvSnapshot>(snapshot.Name(), each => each.Status = new KvSnapshotStatus
                {
                    Phase = SnapshotReport.Running,
                    Message = SnapshotReport.DescribeProblem(new V1Job(), "connection refused"),
                    JobProblem = "connection refused",
                });
            }

            return harness.Cluster!.Status.Message!.EndsWith("connection refused", StringComparison.Ordinal);
        });
    }

    public void Dispose() => _harness.Dispose();

    private void SetCluster(string spec) =>
        _harness.Api.Change<V1KvCluster>("demo", each =>
        {
            each.Spec = KubernetesJson.Deserialize<KvClusterSpec>(spec);
            each.Spec.AllowedSnapshotDestinations = [SnapshotHarness.ToS3()];
        });

    private (string Requests, string Limits) Resources() => (
        string.Join(' ', Container.Resources?.Requests?.Values ?? []),
        string.Join(' ', Container.Resources?.Limits?.Values ?? []));
}
