using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>TLS problems between the two sides of an adoption must be reported before any change, and fixes must be
/// detected.</summary>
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
        Assert.Equal(("True", nameof(Obstacle.EtcdUntrusted)), (degraded.Status, degraded.Reason));
        Assert.Contains(reported, degraded.Message, StringComparison.Ordinal);
        Assert.Null(harness.Cluster.Status.ClusterId);
        Assert.Empty(harness.Api.All<V1Pod>());
        Assert.Empty(harness.Api.All<V1PersistentVolumeClaim>());
        Assert.Equal(0, harness.CallFaultInjector.CountOf("add"));
    }

    private static V1Secret Secret(params string[] keys) => new()
    {
        Metadata = new V1ObjectMeta { Name = SecretName, NamespaceProperty = "default" },
        Data = keys.ToDictionary(key => key, _ => "PEM"u8.ToArray()),
    };
}
