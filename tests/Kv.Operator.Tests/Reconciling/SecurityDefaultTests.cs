using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A new cluster is closed, and what a spec leaves out stays as it is for as long as the data exists.
/// </summary>
[Quick]
public sealed class SecurityDefaultTests : IDisposable
{
    private const string Closed = "client Tls with certificates, peer Tls";
    private const string Open = "client Plain, peer Plain";

    private readonly Harness _world = new();

    private KvClusterStatus Status => _world.Cluster!.Status;

    [Theory]
    [InlineData("{}", Closed)]
    [InlineData("{ tls: {} }", Closed)]
    [InlineData("{ tls: { client: null, peer: null } }", Closed)]
    [InlineData("{ tls: { client: {} } }", Closed)]
    [InlineData("{ auth: { enabled: false } }", Closed)]
    [InlineData("{ tls: { client: { enabled: false } } }", "client Plain, peer Tls")]
    [InlineData("{ tls: { peer: { enabled: false } } }", "client Tls with certificates, peer Plain")]
    [InlineData("{ tls: { client: { requireClientCertificate: false } } }", "client Tls, peer Tls")]
    [InlineData("{ auth: { enabled: true } }", "client Tls, peer Tls")]
    public async Task A_new_cluster_is_open_only_where_its_spec_says_so(string spec, string ports)
    {
        Apply(spec);

        await _world.StepUntilAsync(() => Status.ReadyReplicas == 3);

        Assert.Equal(ports, Admitted());
    }

    [Fact]
    public async Task Omissions_restart_no_member_and_keep_the_policy_and_the_issuer()
    {
        _world.Change(cluster => Omissions.Close(cluster.Spec));
        _world.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app"]);
        await _world.SettleAsync();
        (string[] pods, string policy) = (PodUids(), Policy());

        Apply("{}");
        await _world.RunAsync(minutes: 2);

        Assert.Equal(pods, PodUids());
        Assert.Equal((Closed, policy), (Admitted(), Policy()));
        Assert.Equal(["app"], Status.Security!.Tls!.Client!.Users);
    }

    [Fact]
    public async Task Explicit_settings_turn_each_protection_off_and_that_outlasts_an_omission()
    {
        _world.Change(cluster => Omissions.Close(cluster.Spec));
        await _world.SettleAsync();

        Apply($$"""{ tls: {{Ports.PlainJson}}, networkPolicy: { enabled: false } }""");
        await _world.SettleAsync();
        Apply("{}");
        await _world.RunAsync(minutes: 2);

        Assert.Equal(Open, Admitted());
        Assert.Empty(_world.Api.All<V1NetworkPolicy>());
    }

    [Fact]
    public async Task Authentication_that_the_spec_has_left_out_comes_back_after_a_restore()
    {
        Disasters.AddSnapshot(_world);
        _world.Auth = new SimulatedAuth(_world);
        await _world.SettleAsync();

        _world.Change(cluster => cluster.Spec.Auth = null);
        await RestoreInPlaceAsync();
        _world.Members.NeedsLogin = false; // as in a snapshot from before authentication
        await _world.RunAsync(minutes: 1);

        Assert.True(_world.Members.NeedsLogin);
    }

    [Fact]
    public async Task Authentication_that_the_spec_has_left_out_outlasts_the_status_without_any_KvUser()
    {
        _world.Auth = new SimulatedAuth(_world);
        await _world.SettleAsync();
        _world.Api.Remove<V1KvUser>("shop");
        _world.Change(cluster => (cluster.Spec.Auth, cluster.Status) = (null, new()));
        await _world.RunAsync(minutes: 2);

        _world.Members.NeedsLogin = false; // as after the restore of a snapshot from before authentication
        await _world.RunAsync(minutes: 1);

        Assert.True(_world.Members.NeedsLogin);
    }

    [Theory]
    [InlineData("lost status", true)]
    [InlineData("lost status", false)]
    [InlineData("deletion", true)]
    [InlineData("deletion", false)]
    [InlineData("restore", true)]
    [InlineData("restore", false)]
    [InlineData("backup tool", true)]
    [InlineData("backup tool", false)]
    public async Task The_decision_lasts_as_long_as_the_data(string what, bool isClosed)
    {
        Disasters.AddSnapshot(_world);
        if (isClosed)
            Apply("{}");
        await _world.SettleAsync();
        Apply("{}");

        switch (what)
        {
            case "lost status":
                _world.Change(cluster => cluster.Status = new KvClusterStatus());
                break;
            case "deletion":
                await RecreateAsync(new KvClusterSpec());
                break;
            case "restore":
                await RestoreInPlaceAsync();
                _world.Change(cluster => cluster.Status = new KvClusterStatus());
                break;
            default:
                new SimulatedBackupTool(_world).RestoreInPlace();
                break;
        }

        await _world.SettleAsync();
        await RestartMembersAsync();
        Assert.Equal(isClosed ? Closed : Open, Admitted());
    }

    [Fact]
    public async Task A_cluster_that_declines_the_old_volumes_is_new()
    {
        await _world.SettleAsync();
        await RecreateAsync(new KvClusterSpec { Storage = { ResumeFrom = "bad" } });
        await _world.StepUntilAsync(() => Status.Phase is not null);
        _world.Members.Abandon();

        _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = "None");
        await _world.SettleAsync();

        Assert.Equal(Closed, Admitted());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Volumes_of_release_10_resume_closed_only_if_they_have_a_CA(bool isClosed)
    {
        if (isClosed)
            Apply("{}");
        await _world.SettleAsync();
        await _world.DeleteAsync();
        ForgetAnnotations(_world);

        _world.ApplyAsWritten(new KvClusterSpec { Version = "10.6.0" });
        await _world.StepUntilAsync(() => Status.Tls is not null);

        Assert.Equal(isClosed ? "Tls" : "Plain", Status.Tls!.Client!.Mode);
    }

    [Theory]
    [InlineData(3, "client Plain, peer Tls")]
    [InlineData(2, Open)]
    [InlineData(1, Open)]
    public async Task An_open_cluster_keeps_its_clients_and_its_upgrade_closes_the_peer_port(int replicas, string ports)
    {
        await FormWithRelease10Async(replicas);
        string[] pods = PodUids();
        await _world.RunAsync(minutes: 5);
        Assert.Equal(pods, PodUids());

        _world.Change(cluster => cluster.Spec.Version = Releases.Current);
        await _world.SettleAsync();
        await _world.RunAsync(minutes: 5);

        Assert.Equal(ports, Admitted());
    }

    [Fact]
    public async Task The_status_of_an_open_cluster_gives_the_steps_that_close_it()
    {
        await FormWithRelease10Async(replicas: 1);
        await _world.SettleAsync();
        string first = Advice();

        Apply("{ replicas: 1, version: 10.6.0, tls: { client: " +
            "{ enabled: true, requireClientCertificate: true, allowPlainText: true } } }");
        await _world.SettleAsync();
        string second = Advice();
        _world.Change(cluster => cluster.Spec.Tls!.Client!.AllowPlainText = false);
        await _world.SettleAsync();
        string third = Advice();
        _world.Change(cluster => cluster.Spec.Tls!.Peer = new PeerTlsSpec { Enabled = true });
        await _world.SettleAsync();

        Assert.Contains("{ enabled: true, requireClientCertificate: true, allowPlainText: true }", first, Ordinal);
        Assert.Contains("demo-user-tls. (2) Set spec.tls.client.allowPlainText to false.", second, Ordinal);
        Assert.Contains("set spec.tls.peer.enabled to true", third, Ordinal);
        Assert.Equal((Closed, "CredentialsRequired"), (Admitted(), SitePair.ReasonOf(_world, "Open")));

        string Advice() => SitePair.MessageOf(_world, "Open");
    }

    [Fact]
    public async Task A_change_that_is_left_out_before_it_has_begun_is_withdrawn()
    {
        await _world.SettleAsync();
        Apply("{ tls: { client: { issuer: Secret, secretName: missing } } }");
        await _world.StepUntilAsync(() => Status.Phase != "Running");

        Apply("{}");
        await _world.SettleAsync();

        Assert.Equal(Open, Admitted());
    }

    [Fact]
    public async Task An_adoption_keeps_the_plain_text_of_its_etcd()
    {
        Apply("{}");
        Scenario.Adopt(_world, etcds: 3, isFinal: true);
        await _world.SettleAsync();

        Apply("{}");
        await _world.RunAsync(minutes: 5);

        Assert.Equal(Open, Admitted());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_adoption_requires_client_certificates_if_its_etcd_does(bool hasKey)
    {
        string[] keys = hasKey ? ["ca.crt", "tls.crt", "tls.key"] : ["ca.crt"];
        _world.Api.Add(new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = "old", NamespaceProperty = "default" },
            Data = keys.ToDictionary(key => key, _ => "PEM"u8.ToArray()),
        });
        Apply("{ paused: true, bootstrap: { fromEtcd: { endpoints: ['https://etcd-0.etcd:2379'], tlsSecret: old } } }");

        await _world.StepUntilAsync(() => Status.Phase is not null);

        Assert.Equal(hasKey, Status.Security!.Tls!.Client!.RequireClientCertificate);
    }

    [Fact]
    public async Task A_standby_of_release_10_is_promoted_with_the_ports_that_its_spec_meant()
    {
        using SitePair pair = await SitePair.StartAsync();
        MakeRelease10(pair.Standby);

        await pair.SwitchAsync();

        Assert.Equal(Open, Admitted(pair.Standby));
    }

    [Fact]
    public async Task A_standby_keeps_its_settings_when_it_loses_its_volume()
    {
        using SitePair pair = await SitePair.StartAsync();
        Harness standby = pair.Standby;
        standby.Change(cluster => cluster.Spec.NetworkPolicy = new() { Enabled = true });
        await pair.StepAsync(3);
        standby.Change(cluster => (cluster.Spec.Tls, cluster.Spec.NetworkPolicy) = (null, null));
        await pair.StepAsync(3);

        standby.Api.MarkDeleted<V1PersistentVolumeClaim>(standby.Api.All<V1PersistentVolumeClaim>().Single().Name());
        await pair.StepAsync(30);

        KvSecurityStatus kept = standby.Cluster!.Status.Security!;
        Assert.Equal((false, 1), (kept.Tls!.Client!.Enabled, standby.Api.All<V1NetworkPolicy>().Count));
    }

    [Fact]
    public async Task A_standby_is_new_once_the_old_volumes_that_blocked_it_are_deleted()
    {
        await _world.SettleAsync();
        await RecreateAsync(new KvClusterSpec { Standby = new() { Destination = SnapshotHarness.ToS3() } });
        await _world.RunAsync(minutes: 1);
        _world.Members.Abandon();

        foreach (V1PersistentVolumeClaim claim in _world.Api.All<V1PersistentVolumeClaim>())
            _world.Api.MarkDeleted<V1PersistentVolumeClaim>(claim.Name());
        await _world.RunAsync(minutes: 1);

        Assert.True(Status.Security!.Tls!.Client!.RequireClientCertificate);
    }

    public void Dispose() => _world.Dispose();

    private void Apply(string spec) =>
        _world.Change(cluster => cluster.Spec = KubernetesYaml.Deserialize<KvClusterSpec>(spec));

    private async Task RecreateAsync(KvClusterSpec spec)
    {
        await _world.DeleteAsync();
        _world.ApplyAsWritten(spec);
    }

    private async Task FormWithRelease10Async(int replicas)
    {
        _world.Change(cluster => (cluster.Spec.Replicas, cluster.Spec.Version) = (replicas, "10.6.0"));
        await _world.SettleAsync();
        MakeRelease10(_world);
    }

    /// <summary>Leaves a cluster with plain text as an operator of release 10 would have stored it.</summary>
    private static void MakeRelease10(Harness world)
    {
        world.Change(cluster => (cluster.Spec.Tls, cluster.Status.Security) = (null, null));
        ForgetAnnotations(world);
        world.RestartOperator();
    }

    private static void ForgetAnnotations(Harness world)
    {
        foreach (V1PersistentVolumeClaim claim in world.Api.All<V1PersistentVolumeClaim>())
            world.Api.Change<V1PersistentVolumeClaim>(claim.Name(), each => each.SetAnnotation(Names.Security, null));
    }

    private async Task RestoreInPlaceAsync()
    {
        _world.Restores.Ask("one", SimulatedRestores.Daily);
        await _world.Restores.UntilAsync("one", RestorePhase.AwaitingConfirmation);
        _world.Restores.Confirm("one");
        await _world.SettleAsync();
        Assert.Equal(RestorePhase.Done, _world.Restores["one"].Status.Phase);
    }

    private async Task RestartMembersAsync()
    {
        string[] before = PodUids();
        _world.Change(cluster => cluster.Spec.Options = new NodeOptions { MaxTxnOps = 7 });
        await _world.SettleAsync();
        Assert.Empty(PodUids().Intersect(before));
    }

    private string[] PodUids() => [.. _world.Api.All<V1Pod>().Select(pod => pod.Uid())];

    private string Policy() => KubernetesJson.Serialize(_world.Api.All<V1NetworkPolicy>().Single().Spec);

    private string Admitted() => Admitted(_world);

    /// <summary>Describes what the members' pods accept. All must accept the same.</summary>
    private static string Admitted(Harness world) => Assert.Single((
        from pod in world.Api.All<V1Pod>()
        where pod.GetLabel(Names.Member) is not null
        let demand = MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate) ? " with certificates" : ""
        select $"client {MemberPod.ModeOf(pod, TlsPort.Client)}{demand}, peer {MemberPod.ModeOf(pod, TlsPort.Peer)}")
        .Distinct());
}
