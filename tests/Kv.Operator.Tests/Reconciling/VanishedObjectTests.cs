using System.Text;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A member whose old settings name something that is gone takes the spec at once.</summary>
[Quick]
public sealed class VanishedObjectTests
{
    /// <summary>Forty seconds.</summary>
    private const int Soon = 20;

    private const string OldImage = "kv-node:3.7.1";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_pruned_ConfigMap_or_Secret_does_not_wait_for_the_window(bool isSecret)
    {
        using var world = new Harness();
        void Name(string name) => world.Change(cluster =>
        {
            if (isSecret)
                cluster.Spec.Auth = new() { Jwt = new() { SecretName = name } };
            else
                cluster.Spec.Pod = Mounting(name);
        });
        Name("v1");
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.RolloutWindows = Mistakes.Window());
        Name("v2");
        world.Kubelet.Vanished.Add("v1");
        string untouched = world.Api.All<V1Pod>()[0].Uid();

        await LoseAsync(world, "demo-1", "demo-2");

        await world.StepUntilAsync(() => world.Members.IsUp("demo-1") && world.Members.IsUp("demo-2"), Soon);
        Assert.Equal(untouched, world.Api.All<V1Pod>()[0].Uid());
    }

    [Theory]
    [InlineData("a policy forbids this registry", true)]
    [InlineData("exceeded quota: pods", false)]
    public async Task Refused_old_settings_give_way_at_once_unless_the_refusal_may_pass(string refusal, bool givesWay)
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Image = OldImage);
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.RolloutWindows = Mistakes.Window());
        world.Change(cluster => cluster.Spec.Image = $"mirror/{OldImage}");
        world.Api.Forbids = made => made is V1Pod { Spec.Containers: [{ Image: OldImage }] } ? refusal : null;

        await LoseAsync(world, "demo-1");
        for (int step = 0; step < 5; step++)
            await world.StepAsync();

        Assert.Equal(givesWay, world.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-1"));
    }

    [Fact]
    public async Task If_the_new_settings_have_failed_too_their_cure_soon_brings_the_member_back()
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Pod = Mounting("v1"));
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.Pod = Mounting("v2"));
        world.Kubelet.Vanished.UnionWith(["v1", "v2"]);
        await world.StepUntilAsync(() => SitePair.ReasonOf(world, "Degraded") == "RolloutStalled");
        await world.StepAsync();
        Assert.False(world.Members.IsUp("demo-2") && world.Members.IsUp("demo-1"), world.Tell());

        world.Kubelet.Vanished.Remove("v2");

        await world.StepUntilAsync(() => world.Members.IsUp("demo-2") && world.Members.IsUp("demo-1"), 2 * Soon);
        await world.SettleAsync();
    }

    [Fact]
    public async Task A_brief_refusal_of_all_pods_takes_no_change_out_of_its_window()
    {
        const string Refusal = "status unknown for quota: compute";
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Image = OldImage);
        await world.SettleAsync();
        world.Change(cluster => cluster.Spec.RolloutWindows = Mistakes.Window());
        world.Change(cluster => cluster.Spec.Image = $"mirror/{OldImage}");
        world.Api.Forbids = made => made is V1Pod ? Refusal : null;

        world.Api.MarkDeleted<V1Pod>("demo-1");
        await world.StepUntilAsync(() => world.Events.Any(each => each.Contains(Refusal, StringComparison.Ordinal)), 5);
        world.Api.Forbids = _ => null;
        await world.RunAsync(minutes: 1);

        Assert.Equal(3, world.Api.All<V1Pod>().Count(pod => pod.Spec.Containers[0].Image == OldImage));
    }

    [Theory]
    [InlineData("demo-1", false, "Verified")]
    [InlineData("demo-1", true, "Skipped")]
    [InlineData("demo-1 demo-2", false, "Skipped")]
    public async Task A_vanished_image_is_replaced_after_the_snapshot_if_one_can_be_taken(
        string lost, bool jobLacksImage, string step)
    {
        using var world = new Harness();
        world.Change(cluster => (cluster.Spec.Image, cluster.Spec.Snapshots) = (OldImage, Disasters.Nightly()));
        await world.SettleAsync();
        world.Kubelet.Vanished.Add(OldImage);
        world.Snapshots.LackImage = jobLacksImage;
        await LoseAsync(world, lost.Split(' '));
        await world.RunAsync(minutes: 2);

        world.Change(cluster => cluster.Spec.RolloutWindows = Mistakes.Window());
        world.Change(cluster => cluster.Spec.Image = "kv-node:3.7.2");

        await world.StepUntilAsync(() => lost.Split(' ').All(world.Members.IsUp), Soon);
        Assert.Equal(step, world.Cluster!.Status.UpgradeSnapshot!.Step);
    }

    [Fact]
    public async Task A_snapshot_that_fails_for_another_cause_is_not_skipped_and_the_status_names_the_way_out()
    {
        using var world = new Harness();
        world.Change(cluster => (cluster.Spec.Image, cluster.Spec.Snapshots) = (OldImage, Disasters.Nightly()));
        await world.SettleAsync();
        world.Snapshots.Awaited = "The bucket answers (ErrImagePull).";
        world.Change(cluster => cluster.Spec.Image = "kv-node:3.7.2");
        await world.RunAsync(minutes: 1);

        world.Kubelet.Vanished.Add(OldImage);
        await LoseAsync(world, "demo-1");
        await world.RunAsync(minutes: 2);

        KvClusterStatus status = world.Cluster!.Status;
        Assert.Equal("Taking", status.UpgradeSnapshot?.Step);
        Assert.Contains(status.Problems!, each => each.Message.Contains("snapshotBefore", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_TLS_Secret_may_be_deleted_before_the_members_have_moved_to_its_successor()
    {
        var tls = new TlsSpec { Peer = new() { Issuer = CertificateIssuer.Secret, SecretName = "v1" } };
        using var world = new Harness(tls: tls);
        AddCertificates(world, "v1", "v2");
        await world.StepUntilAsync(() => world.Cluster!.Status is { Phase: "Running", ReadyReplicas: 3 });
        await world.RunAsync(minutes: 1);

        world.Api.Remove<V1Secret>("v1");
        world.Kubelet.Vanished.Add("v1");
        world.Change(cluster => cluster.Spec.Tls!.Peer!.SecretName = "v2");

        // The new Secret may have another CA, so no member that serves is put at risk.
        string[] before = [.. world.Api.All<V1Pod>().Select(pod => pod.Uid())];
        await world.RunAsync(minutes: 2);
        Assert.Equal(before, world.Api.All<V1Pod>().Select(pod => pod.Uid()));
        Assert.Contains("v1", world.Cluster!.Status.Message, StringComparison.Ordinal);

        await LoseAsync(world, "demo-1");
        await world.StepUntilAsync(() => world.Members.IsUp("demo-1"), 2 * Soon);
        await world.StepUntilAsync(() => world.Cluster!.Status.Phase == "Running" && world.Api.All<V1Pod>()
            .All(pod => pod.Spec.Volumes.Any(volume => volume.Secret?.SecretName == "v2")));
    }

    internal static PodSpec Mounting(string configMap) =>
        KubernetesYaml.Deserialize<PodSpec>($"volumes: [{{ name: extra, configMap: {{ name: {configMap} }} }}]");

    private static async Task LoseAsync(Harness world, params string[] members)
    {
        foreach (string member in members)
            world.Api.MarkDeleted<V1Pod>(member);
        await world.StepAsync();
    }

    private static void AddCertificates(Harness world, params string[] secrets)
    {
        DateTimeOffset now = world.Clock.GetUtcNow();
        var authority = IssuedCertificate.MakeAuthority("ca", now, TimeSpan.FromDays(99));
        IReadOnlyList<string> names = new ClusterLayout(world.Cluster!, new OperatorDefaults()).ServerNames();
        IssuedCertificate leaf = authority.Issue("member", names, now, TimeSpan.FromDays(9), [1]);
        var data = new Dictionary<string, byte[]>
        {
            ["ca.crt"] = Encoding.UTF8.GetBytes(authority.Certificate),
            ["tls.crt"] = Encoding.UTF8.GetBytes(leaf.Certificate),
            ["tls.key"] = Encoding.UTF8.GetBytes(leaf.Key),
        };
        foreach (V1ObjectMeta metadata in secrets.Select(name => new V1ObjectMeta { Name = name }))
        {
            metadata.NamespaceProperty = "default";
            world.Api.Add(new V1Secret { Metadata = metadata, Data = data });
        }
    }
}
