using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Preparing.ForMembers;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Resources;

/// <summary>What Jobs, the archiver and init containers inherit from the members.</summary>
[Quick]
public sealed class BackupPodTests
{
    private const string SafeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict";
    private const string DoNotDisrupt = "karpenter.sh/do-not-disrupt";

    private readonly V1KvCluster _cluster = GoldenTests.Layout("small").Cluster;

    public BackupPodTests() => _cluster.Spec.Archive = new ArchiveSpec { Destination = SnapshotHarness.ToS3() };

    private ClusterLayout Layout => new(_cluster, new OperatorDefaults());

    private V1PodTemplateSpec Job => ToolJob.Build(Layout, _cluster, "job", null).Spec.Template;

    private static V1KvSnapshot Snapshot => new()
    {
        Metadata = new V1ObjectMeta { Name = "one", NamespaceProperty = "default", Uid = "u-2" },
        Spec = new KvSnapshotSpec { Cluster = "demo", Destination = SnapshotHarness.ToS3() },
    };

    private V1PodTemplateSpec SnapshotPod => SnapshotJob.Take(Snapshot, Layout).Spec.Template;

    private string Archiver => KubernetesJson.Serialize(ArchiverPod.Build(Layout));

    [Fact]
    public void Every_container_gets_the_proxy_and_only_members_get_telemetry()
    {
        string before = Archiver;
        _cluster.Spec.Env = [new() { Name = "OTEL_A", Value = "$(HOST_IP)" }];
        Assert.Equal(before, Archiver);

        _cluster.Spec.Env.Add(new() { Name = "HTTPS_PROXY", ValueFrom = new() { SecretKeyRef = { Name = "proxy" } } });
        _cluster.Spec.Env.Add(new() { Name = "NO_PROXY", Value = "$(POD_IP)" });
        V1Pod member = MemberPod.Build(Layout, "demo-0", PodStart.Resume, "", isServing: true);
        V1Container[] containers =
        [
            member.Spec.Containers[0], VolumePreparation.Tool(member, "restore", []), Job.Spec.Containers[0],
            ArchiverPod.Build(Layout).Spec.Containers[0],
        ];

        Assert.All(containers, container => Assert.Equal(
            ["POD_IP", "HTTPS_PROXY", "NO_PROXY"],
            container.Env.Select(each => each.Name).Where(name => name is "POD_IP" or "HTTPS_PROXY" or "NO_PROXY")));
    }

    [Fact]
    public void A_destination_cannot_refer_to_a_variable()
    {
        SnapshotDestination destination = SnapshotHarness.ToS3();
        destination.S3!.Region = "$(HTTPS_PROXY)";

        Assert.Contains(
            StoreAccess.Of(destination).Flags(), flag => flag.EndsWith("=$$(HTTPS_PROXY)", StringComparison.Ordinal));
    }

    [Fact]
    public void Autoscalers_wait_for_a_snapshot_but_not_for_the_archiver()
    {
        Assert.Equal("false", SnapshotPod.Metadata.Annotations[SafeToEvict]);
        Assert.Equal("true", SnapshotPod.Metadata.Annotations[DoNotDisrupt]);
        Assert.DoesNotContain(SafeToEvict, Archiver, StringComparison.Ordinal);
        Assert.DoesNotContain(DoNotDisrupt, Archiver, StringComparison.Ordinal);
    }

    [Fact]
    public void A_short_Job_does_not_ask_for_the_special_node_of_Autopilot()
    {
        V1Job[] jobs =
        [
            new BackupFolder(Layout, SnapshotHarness.ToS3()).SnapshotCommand("list", "latest"),
            SnapshotJob.Delete(Snapshot, Layout),
            RolloutCheck.JobOf(Layout, "0123456789"),
        ];

        Assert.All(jobs, job => Assert.DoesNotContain(SafeToEvict, job.Spec.Template.Metadata.Annotations.Keys));
    }

    [Fact]
    public void The_annotations_of_the_user_win_over_those_for_autoscalers()
    {
        var annotations = new Dictionary<string, string> { [SafeToEvict] = "true", [DoNotDisrupt] = "false" };
        _cluster.Spec.PodMetadata = new() { Annotations = annotations };

        Assert.Equal(annotations, SnapshotPod.Metadata.Annotations);
        Assert.Equal("true", ArchiverPod.Build(Layout).GetAnnotation(SafeToEvict));
    }

    [Fact]
    public void The_archiver_does_not_get_settings_that_have_failed_on_a_member()
    {
        string before = Archiver;
        _cluster.Status.Settings =
            new() { Templates = [new() { Hash = "a", Spec = MemberSettings.TemplateOf(Layout) }] };
        (_cluster.Status.FailedRollout, _cluster.Status.Members) = (new(), [new() { Healthy = true, Served = "a" }]);

        _cluster.Spec.Resources = new() { Limits = new Dictionary<string, ResourceQuantity> { ["cpu"] = "1m" } };

        Assert.Equal(before, Archiver);
    }
}
