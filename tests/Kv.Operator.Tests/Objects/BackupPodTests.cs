using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Archives;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Objects;

/// <summary>What Jobs, the archiver and init containers inherit from the members.</summary>
[Quick]
public sealed class BackupPodTests
{
    private const string SafeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict";

    private readonly V1KvCluster _cluster = GoldenTests.Layout("small").Cluster;

    public BackupPodTests() => _cluster.Spec.Archive = new ArchiveSpec { Destination = SnapshotHarness.ToS3() };

    private ClusterLayout Layout => new(_cluster, new OperatorDefaults());

    private V1PodTemplateSpec Job => BackupJob.Build(Layout, _cluster, "job", null).Spec.Template;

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
    public void Autoscalers_wait_for_a_Job_but_not_for_the_archiver()
    {
        _cluster.Spec.PodMetadata = new() { Annotations = new Dictionary<string, string> { [SafeToEvict] = "true" } };

        Assert.Equal("false", Job.Metadata.Annotations[SafeToEvict]);
        Assert.Equal("true", Job.Metadata.Annotations["karpenter.sh/do-not-disrupt"]);
        Assert.Equal("true", ArchiverPod.Build(Layout).GetAnnotation(SafeToEvict));
        Assert.DoesNotContain("karpenter", Archiver, StringComparison.Ordinal);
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
