using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>TLS problems between the two sides of an adoption must be reported before any change, and fixes must be
/// detected.</summary>
[Quick]
public sealed class AdoptionTests
{
    private const string SecretName = "old-etcd-clients";

    private static readonly TlsSpec Secured = new() { Client = new ClientTlsSpec(), Peer = new PeerTlsSpec() };

    public static TheoryData<string[], string> BadSecrets => new()
    {
        { ["tls.crt", "tls.key"], $"The Secret {SecretName} is missing ca.crt." },
        { ["ca.crt", "tls.crt"], $"The Secret {SecretName} must have both tls.crt and tls.key, or neither." },
        { ["ca.crt", "tls.key"], $"The Secret {SecretName} must have both tls.crt and tls.key, or neither." },
    };

    [Fact]
    public async Task A_missing_Secret_is_reported_and_awaited()
    {
        using Harness harness = Adopting("https", Secured, SecretName);
        await MustBlockAsync(harness, $"The Secret {SecretName} does not exist.");

        harness.Api.Add(Secret("ca.crt", "tls.crt", "tls.key"));
        await harness.SettleAsync();
    }

    [Theory]
    [MemberData(nameof(BadSecrets))]
    public async Task An_unusable_Secret_is_reported(string[] keys, string reported)
    {
        using Harness harness = Adopting("https", Secured, SecretName);
        harness.Api.Add(Secret(keys));

        await MustBlockAsync(harness, reported);
    }

    [Fact]
    public async Task Certificates_rejected_by_etcd_are_reported_until_fixed()
    {
        using Harness harness = Adopting("https", Secured, SecretName);
        harness.Api.Add(Secret("ca.crt"));
        harness.Members.EtcdFault = "certificate";
        await MustBlockAsync(
            harness,
            "The operator cannot connect to the etcd cluster. Check spec.bootstrap.fromEtcd. " +
            "Error from http://etcd-0.etcd:2379/: certificate");

        harness.Members.EtcdFault = null;
        await harness.SettleAsync();
    }

    [Theory]
    [InlineData("3.6.13")]
    [InlineData("3.7.1")]
    public async Task A_later_etcd_is_adopted(string version)
    {
        using Harness harness = Adopting("http", tls: null, secretName: null);
        harness.Members.EtcdVersion = version;

        await harness.SettleAsync();

        Assert.Equal("Adopted", harness.Cluster!.Status.Adoption!.Phase);
    }

    [Fact]
    public async Task All_obstacles_are_listed_at_once()
    {
        using Harness harness = Adopting("https", tls: null, secretName: null);
        harness.Api.Add(OldService(clusterIp: "None"));
        harness.Change(cluster =>
        {
            cluster.Spec.Auth = new AuthSpec { Jwt = new JwtSpec { SecretName = "missing" } };
            cluster.Spec.ClientService = new ClientServiceSpec { Aliases = ["old"] };
        });

        await MustBlockAsync(harness, "(3) The Service old is headless");

        Assert.Collection(
            harness.Cluster!.Status.Adoption!.Obstacles!,
            text => Assert.Contains("uses TLS", text),
            text => Assert.Contains("The Secret missing in spec.auth.jwt", text),
            text => Assert.Contains("after the adoption", text));
    }

    [Fact]
    public async Task No_etcd_member_leaves_while_the_old_Service_leads_to_it()
    {
        using Harness harness = Adopting("http", tls: null, secretName: null);
        V1Service Old() => harness.Api.All<V1Service>().Single(each => each.Name() == "old");
        harness.Api.Add(OldService(clusterIp: "10.0.0.1"));
        harness.Change(cluster => cluster.Spec.ClientService = new ClientServiceSpec { Aliases = ["old"] });
        await harness.StepUntilAsync(() => harness.Cluster!.Status.ReadyReplicas == 2);
        Assert.Equal(["app"], Old().Spec.Selector!.Keys);

        harness.Api.Change<V1Service>("old", service => service.SetAnnotation(Names.HandOverTo, "another"));
        await harness.RunAsync(minutes: 3);
        Assert.Equal(3, harness.Cluster!.Status.Adoption!.ForeignMembers!.Count);
        Assert.Contains(Names.HandOverTo, harness.Cluster.Status.Message);

        harness.Api.Change<V1Service>("old", service => service.SetAnnotation(Names.HandOverTo, "demo"));
        await harness.SettleAsync();
        Assert.Equal([Names.AppName, Names.Cluster, Names.Serving], Old().Spec.Selector!.Keys.Order());

        harness.Change(cluster => cluster.Spec.ClientService!.Aliases = ["new"]);
        await harness.RunAsync(minutes: 1);
        Assert.Equal(["app"], Old().Spec.Selector!.Keys);
        Assert.Contains(harness.Api.All<V1Service>(), each => each.Name() == "new");

        harness.Change(cluster => cluster.Spec.ClientService = null);
        harness.RestartOperator();
        await harness.RunAsync(minutes: 1);
        Assert.Equal(["demo", "demo-peers", "old"], harness.Api.All<V1Service>().Select(each => each.Name()).Order());
    }

    /// <summary>A new member could reach no peer, and would be removed 30 minutes later.</summary>
    [Theory]
    [InlineData("https", false, "uses TLS. Recreate this KvCluster with spec.tls.peer")]
    [InlineData("http", true, "does not use TLS. Recreate this KvCluster without")]
    public async Task Mismatched_peer_TLS_blocks_adoption(string scheme, bool isSecured, string reported)
    {
        using Harness harness = Adopting(scheme, isSecured ? Secured : null, secretName: null);

        await MustBlockAsync(harness, reported);
    }

    [Theory]
    [InlineData(null, "demo-0 to catch up")]
    [InlineData("etcdserver: unhealthy cluster", "etcdserver: unhealthy cluster")]
    public async Task A_wait_of_a_minute_is_reported_with_its_cause(string? refusal, string cause)
    {
        using Harness harness = Adopting("http", tls: null, secretName: null);
        harness.Members.LearnerRefusal = refusal;
        harness.Members.Silent.Add("demo-0");
        DateTimeOffset start = harness.Clock.GetUtcNow();
        V1Condition? Degraded() => harness.Cluster!.Status?.Conditions?.Single(each => each.Type == "Degraded");

        await harness.StepUntilAsync(() => Degraded()?.Status == "True");

        Assert.InRange((harness.Clock.GetUtcNow() - start).TotalSeconds, 60, 70);
        Assert.Equal("AdoptionDelayed", Degraded()!.Reason);
        Assert.Contains(cause, Degraded()!.Message, StringComparison.Ordinal);

        harness.Members.LearnerRefusal = null;
        harness.Members.Silent.Clear();
        await harness.SettleAsync();
        Assert.Equal("False", Degraded()!.Status);
    }

    private static Harness Adopting(string scheme, TlsSpec? tls, string? secretName)
    {
        var harness = new Harness(replicas: 3, tls);
        harness.Members.EtcdPeerScheme = scheme;
        Scenario.Adopt(harness, etcds: 3, isFinal: true);
        harness.Change(cluster => cluster.Spec.Bootstrap!.FromEtcd!.TlsSecret = secretName);
        return harness;
    }

    private static async Task MustBlockAsync(Harness harness, string reported)
    {
        for (int step = 0; step < 20; step++)
            await harness.StepAsync();

        V1Condition degraded = harness.Cluster!.Status.Conditions!.Single(each => each.Type == "Degraded");
        Assert.Equal(("True", nameof(BlockReason.EtcdUntrusted)), (degraded.Status, degraded.Reason));
        Assert.Contains(reported, degraded.Message, StringComparison.Ordinal);
        Assert.Null(harness.Cluster.Status.ClusterId);
        Assert.Empty(harness.Api.All<V1Pod>());
        Assert.Empty(harness.Api.All<V1PersistentVolumeClaim>());
        Assert.Equal(0, harness.CallFaultInjector.CountOf("add"));
    }

    private static V1Service OldService(string clusterIp) => new()
    {
        Metadata = new V1ObjectMeta
        {
            Name = "old",
            NamespaceProperty = "default",
            Annotations = new Dictionary<string, string> { [Names.HandOverTo] = "demo" },
        },
        Spec = new V1ServiceSpec
        {
            ClusterIP = clusterIp,
            Selector = new Dictionary<string, string> { ["app"] = "etcd" },
            Ports = [new V1ServicePort { Port = 2379, TargetPort = 2379 }],
        },
    };

    private static V1Secret Secret(params string[] keys) => new()
    {
        Metadata = new V1ObjectMeta { Name = SecretName, NamespaceProperty = "default" },
        Data = keys.ToDictionary(key => key, _ => "PEM"u8.ToArray()),
    };
}
