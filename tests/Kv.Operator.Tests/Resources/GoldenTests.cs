using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Networking;
using Kv.Testing;

namespace Kv.Operator.Tests.Resources;

/// <summary>Compares the objects built from sample specs with golden files. A change to a golden pod restarts the
/// members of every cluster with such a spec.</summary>
[Quick]
public sealed class GoldenTests
{
    // The image is part of the template hash, which must not change with the release number.
    private static readonly OperatorDefaults Defaults = new() { DefaultVersion = "3.7.1" };

    private const string Rewrite = "KV_REWRITE";

    public static TheoryData<string> Specs =>
    [
        .. Directory.EnumerateFiles(Folder(), "*.spec.yaml")
            .Select(file => Path.GetFileName(file)[..^".spec.yaml".Length])
            .Order(StringComparer.Ordinal),
    ];

    [Theory]
    [MemberData(nameof(Specs))]
    public void Objects_match_the_golden_files(string name)
    {
        ClusterLayout layout = Layout(name);
        string path = Path.Combine(Folder(), name + ".objects.yaml");
        string made = Write(ObjectsOf(layout));
        if (Environment.GetEnvironmentVariable(Rewrite) == "1")
            File.WriteAllText(path, made);
        Assert.True(File.ReadAllText(path) == made, $"{name} is not as written; {Rewrite}=1 writes it anew.");
    }

    [Fact]
    public void Members_compact_before_they_are_full_unless_the_spec_or_an_adoption_prevents_it()
    {
        Assert.True(IsTurnedOn(_ => { }));
        Assert.False(IsTurnedOn(spec => spec.Pod = new PodSpec { Flags = ["--compact-before-full=false"] }));
        Assert.False(IsTurnedOn(spec => spec.Bootstrap = new BootstrapSpec { FromEtcd = new() }));

        static bool IsTurnedOn(Action<KvClusterSpec> change)
        {
            V1KvCluster cluster = Layout("small").Cluster;
            change(cluster.Spec);
            V1Container node = Seed(new ClusterLayout(cluster, Defaults), "demo-0").Spec.Containers[0];
            return node.Env.Any(variable => variable is { Name: RoomKeeping.Variable, Value: "true" });
        }
    }

    [Theory]
    [MemberData(nameof(Specs))]
    public void Every_pod_is_fit_for_the_restricted_profile(string name)
    {
        V1Pod pod = Seed(Layout(name), "demo-0");

        Assert.True(pod.Spec.SecurityContext!.RunAsNonRoot);
        Assert.Equal("RuntimeDefault", pod.Spec.SecurityContext.SeccompProfile!.Type);
        Assert.Null(pod.Spec.HostNetwork);
        Assert.All(pod.Spec.Containers!.Concat(pod.Spec.InitContainers ?? []), container =>
        {
            Assert.False(container.SecurityContext!.AllowPrivilegeEscalation);
            Assert.Equal(["ALL"], container.SecurityContext.Capabilities!.Drop!);
            Assert.Null(container.SecurityContext.Capabilities.Add);
        });
        Assert.All(pod.Spec.Volumes!, volume => Assert.Null(volume.HostPath));
    }

    /// <summary>An earlier operator computed these hashes. If one changes, an operator upgrade restarts members.
    /// </summary>
    [Theory]
    [InlineData("small", "3c17d9d97be0d3c7")]
    [InlineData("full", "bb21ba952ab6ff6f")]
    [InlineData("restored", "852dfa70e792b1dc")]
    [InlineData("unusual", "172d557fb3ec2d12")]
    public void The_pods_of_an_earlier_operator_are_up_to_date(string name, string hash)
    {
        V1KvCluster copy = KubernetesJson.Clone(Layout(name).Cluster);
        copy.Status = new KvClusterStatus { Phase = "Running" };

        Assert.Equal(hash, MemberPod.HashOf(new ClusterLayout(copy, Defaults)));
    }

    [Fact]
    public void The_pod_hash_covers_only_settings_shared_by_all_members()
    {
        ClusterLayout layout = Layout("small");
        string hash = MemberPod.HashOf(layout);

        Assert.All(
            [
                MemberPod.Build(layout, "demo-0", PodStart.FormCluster, "", isServing: false),
                MemberPod.Build(layout, "demo-7", PodStart.JoinCluster, "demo-0=http://x", isServing: true),
            ],
            pod => Assert.Equal(hash, pod.GetAnnotation(Names.TemplateHash)));
        V1KvCluster changed = KubernetesJson.Clone(layout.Cluster);
        changed.Spec.Replicas = 5;
        Assert.Equal(hash, MemberPod.HashOf(new ClusterLayout(changed, Defaults)));
        changed.Spec.Options = new NodeOptions { MaxTxnOps = 5 };
        Assert.NotEqual(hash, MemberPod.HashOf(new ClusterLayout(changed, Defaults)));
    }

    [Fact]
    public void Member_telemetry_identifies_the_cluster_and_user_variables_override_it()
    {
        V1KvCluster cluster = KubernetesJson.Clone(Layout("small").Cluster);
        string silent = MemberPod.HashOf(new ClusterLayout(cluster, Defaults));
        cluster.Spec.Env = [new EnvVariable { Name = "OTEL_RESOURCE_ATTRIBUTES", Value = "service.name=mine,zone=a" }];
        var layout = new ClusterLayout(cluster, Defaults);
        IList<V1EnvVar> given =
            MemberPod.Build(layout, "demo-7", PodStart.Resume, "", isServing: true).Spec.Containers![0].Env!;

        Assert.NotEqual(silent, MemberPod.HashOf(layout));
        string attributes = Assert.Single(given, each => each.Name == "OTEL_RESOURCE_ATTRIBUTES").Value!;
        Assert.StartsWith("service.name=demo,", attributes, StringComparison.Ordinal);
        Assert.Contains(",k8s.pod.name=demo-7,", attributes, StringComparison.Ordinal);
        Assert.EndsWith(",service.name=mine,zone=a", attributes, StringComparison.Ordinal);
        Assert.Contains(given.TakeWhile(each => each.Value != attributes), each => each.Name == "NODE_NAME");

        cluster.Spec.Env = [];
        Assert.Equal(silent, MemberPod.HashOf(new ClusterLayout(cluster, Defaults)));
    }

    [Theory]
    [InlineData("kvoperator/kv-node:10.3.0", "Never")]
    [InlineData("example.org/kvoperator/kv-node:10.3.0", "IfNotPresent")]
    public void A_local_default_image_is_not_pulled_and_that_restarts_no_member(string image, string policy)
    {
        V1KvCluster cluster = KubernetesJson.Clone(Layout("small").Cluster);
        (cluster.Spec.Version, cluster.Spec.Image) = (null, image);
        var layout = new ClusterLayout(
            cluster, Defaults with { PullsDefaultImage = false, ImageRepository = image.Split(':')[0] });

        V1Pod pod = MemberPod.Build(layout, "demo-0", PodStart.FormCluster, "", isServing: true);

        Assert.Equal(policy, pod.Spec.Containers![0].ImagePullPolicy);
        Assert.Equal(MemberPod.HashOf(new ClusterLayout(cluster, Defaults)), MemberPod.HashOf(layout));
    }

    [Theory]
    [InlineData("small", "shared")]
    [InlineData("full", "registry")]
    public void Pods_without_a_pull_secret_get_the_default_and_that_restarts_no_member(string name, string secret)
    {
        V1KvCluster cluster = Layout(name).Cluster;
        var layout = new ClusterLayout(cluster, Defaults with { ImagePullSecrets = ["shared"] });

        V1Pod member = MemberPod.Build(layout, "demo-0", PodStart.FormCluster, "", isServing: true);
        V1Job job = Kv.Operator.Resources.Jobs.ToolJob.Build(layout, cluster, "job", serviceAccount: null);

        Assert.Equal(secret, Assert.Single(member.Spec.ImagePullSecrets).Name);
        Assert.Equal(secret, Assert.Single(job.Spec.Template.Spec.ImagePullSecrets).Name);
        Assert.Equal(MemberPod.HashOf(new ClusterLayout(cluster, Defaults)), MemberPod.HashOf(layout));
    }

    [Fact]
    public void A_newer_default_version_does_not_change_the_pod_hash()
    {
        V1KvCluster cluster = KubernetesJson.Clone(Layout("small").Cluster);
        cluster.Status.Image = "kvoperator/kv-node:3.7.1";

        string before = MemberPod.HashOf(new ClusterLayout(cluster, Defaults));
        string after = MemberPod.HashOf(new ClusterLayout(cluster, new OperatorDefaults { DefaultVersion = "9.9.9" }));

        Assert.Equal(before, after);
    }

    [Theory]
    [InlineData("http://demo-3.demo-peers.default.svc.cluster.local:2380", "demo-3")]
    [InlineData("https://demo-3.demo-peers.default.svc.cluster.local:2380", "demo-3")]
    [InlineData("http://demo-3.other-peers.default.svc.cluster.local:2380", null)]
    [InlineData("http://10.0.0.1:2380", null)]
    [InlineData("nonsense", null)]
    public void Members_are_known_by_the_host_of_their_peer_URL(string url, string? member) =>
        Assert.Equal(member, Layout("small").MemberAt(url));

    internal static ClusterLayout Layout(string name) => new(
        KubernetesYaml.Deserialize<V1KvCluster>(File.ReadAllText(Path.Combine(Folder(), name + ".spec.yaml"))),
        Defaults);

    private static IEnumerable<k8s.IKubernetesObject<V1ObjectMeta>> ObjectsOf(ClusterLayout layout)
    {
        string seed = $"{layout.Name}-0";
        string joiner = $"{layout.Name}-1";
        string members = $"{seed}={layout.PeerUrlOf(seed)},{joiner}={layout.PeerUrlOf(joiner)}";
        yield return SharedObjects.PeerService(layout);
        yield return SharedObjects.ClientService(layout);
        yield return SharedObjects.Budget(layout, voters: 1);
        if (layout.Spec.NetworkPolicy is { Enabled: true })
            yield return SharedObjects.NetworkPolicy(layout);
        yield return MemberVolume.Build(layout, seed);
        yield return Seed(layout, seed);
        if (layout.Spec.Bootstrap is not null)
            yield return Survivor(layout, joiner);
        yield return MemberPod.Build(layout, joiner, PodStart.JoinCluster, members, isServing: false);
        yield return MemberPod.Build(layout, joiner, PodStart.Resume, "", isServing: true);
    }

    private static V1Pod Seed(ClusterLayout layout, string member)
    {
        V1Pod pod = MemberPod.Build(layout, member, PodStart.FormCluster, "", isServing: false);
        if (layout.Spec.Bootstrap?.FromSnapshot is { Location: { } location } source)
        {
            VolumePreparation.Restore(
                pod, layout, member, SnapshotFinder.SourceOf(location, source.BumpRevision));
        }

        return pod;
    }

    private static V1Pod Survivor(ClusterLayout layout, string member)
    {
        V1Pod pod = MemberPod.Build(layout, member, PodStart.Survive, "", isServing: false);
        VolumePreparation.Keep(pod, new RecoveryRecord("", 3));
        return pod;
    }

    private static string Write(IEnumerable<k8s.IKubernetesObject<V1ObjectMeta>> objects)
    {
        var text = new StringBuilder();
        foreach (k8s.IKubernetesObject<V1ObjectMeta> each in objects)
        {
            JsonObject json = KubernetesJson.SerializeToNode<object>(each).AsObject();
            json.Remove("status");
            text.Append("---\n").Append(YamlWriter.Write(json));
        }

        return text.ToString();
    }

    private static string Folder([CallerFilePath] string test = "") =>
        Path.Combine(Path.GetDirectoryName(test)!, "golden");
}
