using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

public sealed class ExposureTests
{
    private const string NoClientTls = "\"client\":{\"enabled\":false}";
    private const string NoPeerTls = "\"peer\":{\"enabled\":false}";
    private const string NoTls = $"\"tls\":{Ports.PlainJson}";

    [Theory]
    [InlineData("""{ "replicas":3 }""", false, "CredentialsRequired")]
    [InlineData("""{ "tls":{ "client":{}, "peer":{} } }""", false, "CredentialsRequired")]
    [InlineData($$"""{ "tls":{ {{NoClientTls}} } }""", true, "ClientPortOpen")]
    [InlineData("""{ "tls":{ "client":{ "requireClientCertificate":false } } }""", true, "ClientPortOpen")]
    [InlineData("""{ "tls":{ "client":{ "allowPlainText":true } } }""", true, "ClientPortOpen")]
    [InlineData($$"""{ {{NoTls}}, "networkPolicy":{ "enabled":true } }""", true, "ClientPortOpen")]
    [InlineData($$"""{ {{NoTls}}, "networkPolicy":{ "enabled":false, "clientsFrom":[] } }""", true, "ClientPortOpen")]
    [InlineData($$"""{ {{NoTls}}, "networkPolicy":{ "clientsFrom":[] } }""", false, "NetworkPolicyOnly")]
    [InlineData($$"""{ "tls":{ {{NoPeerTls}} } }""", true, "PeerPortOpen")]
    [InlineData($$"""{ "tls":{ {{NoPeerTls}} }, "networkPolicy":{ "enabled":true } }""", false, "NetworkPolicyOnly")]
    public async Task The_status_one_event_and_the_chart_notes_warn_about_an_open_cluster(
        string spec, bool isOpen, string reason)
    {
        using var harness = new Harness();
        using var helm = new Helm();
        harness.Change(cluster => cluster.Spec = KubernetesYaml.Deserialize<KvClusterSpec>(spec));

        await harness.SettleAsync();
        harness.RestartOperator();
        await harness.RunAsync(minutes: 1);
        string notes = await helm.RunAsync(
            "install", "demo", ChartFiles.Cluster, "--dry-run=client", "--set-json", $"spec={spec}");

        Assert.Equal((isOpen.ToString(), reason), (OpenOf(harness).Status, OpenOf(harness).Reason));
        Assert.Equal(isOpen ? 1 : 0, harness.Events.Count(line => line.Split(' ')[1] == "Open"));
        Assert.Equal(isOpen, notes.Contains("WARNING", Ordinal));
        Assert.True(IsDocumented(reason));
    }

    [Fact]
    public async Task Plain_text_is_not_refused_while_the_members_do_not_list_their_clients()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Tls = new TlsSpec { Client = new() });
        await harness.StepUntilAsync(() => harness.Tell().Contains("no client uses", StringComparison.Ordinal));

        harness.Members.HidesClients = true;
        await harness.RunAsync(minutes: 10);
        Assert.Contains("to list its clients", harness.Cluster!.Status.Message);

        harness.Members.HidesClients = false;
        await harness.SettleAsync();
    }

    [Fact]
    public async Task The_clients_that_delay_a_switch_to_tls_are_in_the_status()
    {
        const string Address = "10.9.8.7";
        using var world = new Harness();
        await world.SettleAsync();
        world.Members.Clients.Add(new PortUser(Address, HasTls: false, TimeSpan.Zero));
        world.Change(cluster => cluster.Spec.Tls = new TlsSpec { Client = new() });
        await world.StepUntilAsync(() => $"{world.Cluster!.Status.Message}".Contains(Address, Ordinal));

        Assert.Equal([Address], world.Cluster!.Status.Tls!.Clients);
        Assert.Contains("refuse-clients", world.Cluster.Status.Message, Ordinal);
    }

    [Fact]
    public async Task A_cluster_is_open_until_its_last_member_requires_certificates()
    {
        using var harness = new Harness(tls: new TlsSpec { Client = new(), Peer = new() });
        await harness.SettleAsync();
        string[] before = PodsOf(harness);

        harness.Change(cluster => cluster.Spec.Tls!.Client!.RequireClientCertificate = true);
        await harness.StepUntilAsync(() => OpenOf(harness).Status == "False");

        Assert.Empty(PodsOf(harness).Intersect(before));
    }

    [Fact]
    public async Task Allowing_another_peer_reaches_all_running_members()
    {
        using var harness = new Harness(tls: new TlsSpec { Peer = new() });
        await harness.SettleAsync();

        harness.Change(cluster => cluster.Spec.Tls!.Peer!.AllowedHosts = ["10.0.0.7"]);
        await harness.SettleAsync();

        Assert.All(harness.Api.All<V1Pod>(), pod => Assert.Contains(
            $"--peer-cert-allowed-hostname={pod.Name()}.demo-peers.default.svc.cluster.local,10.0.0.7",
            pod.Spec.Containers![0].Args!));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_operator_upgrade_does_not_restart_a_cluster_that_would_lose_its_quorum(int replicas)
    {
        using var harness = new Harness(
            replicas, new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() });
        await harness.SettleAsync();
        string[] before = PodsOf(harness);
        harness.Api.Change<V1Pod>("demo-0", pod =>
        {
            // Release 10.0.0 gave a pod neither of these settings.
            V1Container node = pod.Spec.Containers[0];
            node.Args = [.. node.Args.Where(each => !each.StartsWith("--peer-cert-allowed", Ordinal))];
            node.Env = [.. node.Env.Where(each => !each.Name.StartsWith("ETCDCTL_", Ordinal))];
        });

        await harness.RunAsync(minutes: 5);

        Assert.Equal(before, PodsOf(harness));
        Assert.Equal("PeerPortShared", OpenOf(harness).Reason);
        Assert.EndsWith("acceptable: demo-0.", OpenOf(harness).Message, Ordinal);

        harness.Change(cluster => cluster.Spec.Replicas = 3);
        await harness.StepUntilAsync(() => !PodsOf(harness).Contains(before[0]));
        Assert.Equal(3, harness.Cluster!.Status.Members!.Count(member => member.Phase == "Ready"));
        await harness.SettleAsync();
        Assert.Equal("CredentialsRequired", OpenOf(harness).Reason);
    }

    internal static bool IsDocumented(string reason) =>
        File.ReadAllText(Path.Combine(ChartFiles.Root, "docs", "security.md")).Contains($"| `{reason}` |", Ordinal);

    private static V1Condition OpenOf(Harness harness) =>
        harness.Cluster!.Status.Conditions!.Single(each => each.Type == "Open");

    private static string[] PodsOf(Harness harness) => [.. harness.Api.All<V1Pod>().Select(pod => pod.Uid())];
}
