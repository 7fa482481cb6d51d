using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Preparing.ForMembers;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Networking;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Promotions;
using Kv.Operator.Sites.Standbys;
using Kv.Operator.Tests.Reconciling;
using Kv.Plugin.Clusters;
using Kv.Plugin.Commands;
using Kv.Testing;

namespace Kv.Operator.Tests.Resources;

/// <summary>The rules for all pods that run beside the members. <see cref="ToolPodKeeperTests"/> has those for the
/// long-lived ones, and <see cref="ToolPodEgressTests"/> checks the operator's network policy.</summary>
[Quick]
public sealed class ToolPodTests
{
    internal static readonly Dictionary<string, Func<ClusterLayout, V1Pod>> Builders = new()
    {
        ["snapshot"] = layout => PodOf(SnapshotJob.Take(Snapshot(), layout)),
        ["copy"] = layout => PodOf(SnapshotJob.Copy(Snapshot(), Snapshot(), layout)),
        ["check"] = layout => PodOf(SnapshotJob.Check(Snapshot(), layout)),
        ["deletion"] = layout => PodOf(SnapshotJob.Delete(Snapshot(), layout)),
        ["folder"] = layout => PodOf(ArchiverPod.FolderOf(layout).SnapshotCommand("list", "list")),
        ["rollout check"] = layout => PodOf(RolloutCheck.JobOf(layout, "0123456789")),
        ["archiver"] = ArchiverPod.Build,
        ["standby"] = layout => StandbyPod.Build(layout, "demo-0", secrets: ""),
        ["standby trial"] = layout => TrialPod.Build(
            layout, MemberPod.Build(layout, "demo-0", PodStart.Succeed, "", isServing: false), "trial", hash: ""),
        ["undo"] = UndoPod,
    };

    /// <summary>These work on the volume of a stopped member, and need no network.</summary>
    private static readonly Dictionary<string, Func<ClusterLayout, V1Pod>> OfflineBuilders = new()
    {
        ["inspection"] = layout => InspectionPod.Build(layout, "demo-0", claimUid: "u1"),
        ["accept"] = AcceptPod,
    };

    public static TheoryData<string> Tools { get; } = [.. Builders.Keys];

    public static TheoryData<string> OfflineTools { get; } = [.. OfflineBuilders.Keys];

    [Theory]
    [MemberData(nameof(Tools))]
    [MemberData(nameof(OfflineTools))]
    public void It_has_what_the_spec_gives_to_all_pods(string tool)
    {
        V1Pod pod = Build(tool);

        Assert.Equal("disabled", pod.GetAnnotation("linkerd.io/inject"));
        Assert.Equal("blue", pod.GetLabel("team"));
        Assert.Contains(pod.Spec.Containers[0].Env, each => each is { Name: "HTTPS_PROXY", Value: "http://proxy" });
        Assert.Equal("registry", Assert.Single(pod.Spec.ImagePullSecrets).Name);
        Assert.Equal("kv", pod.Spec.NodeSelector["pool"]);
    }

    [Theory]
    [MemberData(nameof(Tools))]
    [MemberData(nameof(OfflineTools))]
    public void It_is_restricted_and_left_out_of_backups(string tool)
    {
        V1Pod pod = Build(tool);

        Assert.False(pod.Spec.AutomountServiceAccountToken);
        Assert.True(pod.Spec.SecurityContext.RunAsNonRoot);
        Assert.False(pod.Spec.EnableServiceLinks);
        Assert.Equal("true", pod.GetLabel("velero.io/exclude-from-backup"));
    }

    [Theory]
    [MemberData(nameof(Tools))]
    public void It_is_never_taken_for_a_member(string tool) => Assert.False(Selects(Layout().Selector(), Build(tool)));

    [Theory]
    [MemberData(nameof(Tools))]
    public void The_network_policy_lets_it_reach_the_client_port_but_not_the_peer_port(string tool)
    {
        bool Admits(int port) => IngressRules.Of(Layout()).Single(rule => rule.Ports[0].Port.Value == $"{port}")
            .FromProperty.Any(source => Selects(source.PodSelector.MatchLabels, Build(tool)));

        Assert.True(Admits(ClusterLayout.ClientPort));
        Assert.False(Admits(ClusterLayout.PeerPort));
    }

    internal static V1Pod Build(string tool) => (Builders.GetValueOrDefault(tool) ?? OfflineBuilders[tool])(Layout());

    [Theory]
    [InlineData("kv-node:10.4.0", false)]
    [InlineData("kv-node:10.6.0", true)]
    public void A_check_runs_the_clusters_image_only_if_that_is_supported(string image, bool isUsed)
    {
        V1KvCluster cluster = Layout().Cluster;
        cluster.Spec.Image = image;
        var layout = new ClusterLayout(cluster, new OperatorDefaults());

        Assert.Equal(isUsed ? image : layout.Images.Default, Builders["check"](layout).Spec.Containers[0].Image);
    }

    private static V1Pod UndoPod(ClusterLayout layout)
    {
        JsonNode archiver = KubernetesJson.SerializeToNode(ArchiverPod.Build(layout));
        JsonObject job = new ArchiveJob(run: null!, ViewOf(layout), archiver, "undo").Build([]);
        return PodOf(KubernetesJson.Deserialize<V1Job>(job.ToJsonString()));
    }

    private static V1Pod AcceptPod(ClusterLayout layout)
    {
        V1Pod member = MemberPod.Build(layout, "demo-0", PodStart.Resume, "", isServing: true);
        JsonObject pod = AcceptCommand.PodLike(KubernetesJson.SerializeToNode(member), ViewOf(layout), false);
        return KubernetesJson.Deserialize<V1Pod>(pod.ToJsonString());
    }

    private static ClusterView ViewOf(ClusterLayout layout) => new(KubernetesJson.SerializeToNode(layout.Cluster));

    private static bool Selects(IEnumerable<KeyValuePair<string, string>> selector, V1Pod pod) =>
        selector.All(label => pod.GetLabel(label.Key) == label.Value);

    private static V1Pod PodOf(V1Job job) =>
        new() { Metadata = job.Spec.Template.Metadata, Spec = job.Spec.Template.Spec };

    private static V1KvSnapshot Snapshot() => new()
    {
        Metadata = new() { Name = "one", NamespaceProperty = "default", Uid = "u1" },
        Spec = new() { Cluster = "demo", Destination = SnapshotHarness.ToS3() },
    };

    private static ClusterLayout Layout()
    {
        V1KvCluster cluster = GoldenTests.Layout("small").Cluster;
        cluster.Spec.Archive = new() { Destination = SnapshotHarness.ToS3() };
        cluster.Spec.Standby = new() { Destination = SnapshotHarness.ToS3() };
        cluster.Spec.NetworkPolicy = new() { ClientsFrom = [] };
        cluster.Spec.Env = [new() { Name = "HTTPS_PROXY", Value = "http://proxy" }];
        cluster.Spec.ImagePullSecrets = [new() { Name = "registry" }];
        cluster.Spec.Scheduling = new() { NodeSelector = new Dictionary<string, string> { ["pool"] = "kv" } };
        cluster.Spec.PodMetadata = new()
        {
            Annotations = new Dictionary<string, string> { ["linkerd.io/inject"] = "disabled" },
            Labels = new Dictionary<string, string> { ["team"] = "blue" },
        };
        return new ClusterLayout(cluster, new OperatorDefaults());
    }
}
