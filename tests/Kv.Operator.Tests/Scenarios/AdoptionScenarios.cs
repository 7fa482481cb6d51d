using System.Diagnostics;
using Grpc.Core;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Adopts a real etcd cluster under client load.</summary>
public sealed class AdoptionScenarios(ScenarioFixture site, ITestOutputHelper output) : IClassFixture<ScenarioFixture>
{
    // An etcd leader returns this during a leadership transfer. The request was not proposed.
    private const string Dropped = "raft proposal dropped";

    // A removed etcd member returns this as it exits; kv-node does not. The request's outcome is unknown.
    private const string Ended = "raft: stopped";

    private static readonly TimeSpan WritesWithin = ScenarioCluster.WaitTimeout;

    [Theory]
    [Seeds(1)]
    public async Task An_old_etcd_cluster_with_promoted_learners_is_adopted_under_load(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "There is no image of etcd that this Kubernetes is sure to have.");
        site.Operator.Start();
        await using EtcdPods etcds = await EtcdPods.StartWithHistoryAsync(site);
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "heir", spec =>
        {
            spec.Replicas = 3;
            spec.Bootstrap = new BootstrapSpec
            {
                // One endpoint is enough; the operator finds the others in the member list.
                FromEtcd = new EtcdSource { Endpoints = [etcds.Serving()[0].Address.ToString().TrimEnd('/')] },
            };
        });
        cluster.Others = etcds.Serving;

        await AdoptUnderLoadAsync(cluster, etcds, seed);
    }

    /// <summary>Both sides need certificates from the etcd cluster's CA. Other certificates must be reported before any
    /// change is made.</summary>
    [Theory]
    [Seeds(1)]
    [OutsideGate("The gate adopts one real etcd, and AdoptionTests simulates the other cases.")]
    public async Task An_etcd_cluster_with_TLS_is_adopted_once_both_sides_trust_each_other(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "There is no image of etcd that this Kubernetes is sure to have.");
        site.Operator.Start();
        var trust = new EtcdTrust(site);
        var other = new EtcdTrust(site);
        await using EtcdPods etcds = await EtcdPods.StartAsync(site, count: 3, trust);
        string name = site.NextName("heir");
        (string own, string source) = ($"{name}-certificates", $"{name}-source");
        await trust.KeepForMembersAsync(own, name);
        await EtcdTrust.WriteAsync(site, source, other.Client);
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(site, name, spec =>
        {
            spec.Replicas = 3;
            spec.Tls = new TlsSpec
            {
                Client = new ClientTlsSpec
                {
                    Issuer = CertificateIssuer.Secret,
                    SecretName = own,
                    RequireClientCertificate = true,
                },
                Peer = new PeerTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = own },
            };
            spec.Bootstrap = new BootstrapSpec
            {
                FromEtcd = new EtcdSource
                {
                    Endpoints = [.. etcds.Serving().Select(each => each.Address.ToString().TrimEnd('/'))],
                    TlsSecret = source,
                },
            };
        });
        cluster.Trust = trust.Client;
        cluster.Others = etcds.Serving;

        string first = await UntilUntrustedAsync(cluster, notAs: "");
        await EtcdTrust.WriteAsync(site, source, other.Client with { Authorities = trust.Client.Authorities });
        await UntilUntrustedAsync(cluster, notAs: first);
        await EtcdTrust.WriteAsync(site, source, trust.Client);

        await AdoptUnderLoadAsync(cluster, etcds, seed);
        await PeerPort.MustRejectClientsAsync(cluster);
    }

    /// <summary>Waits until the status reports a certificate mismatch, and checks that nothing was changed.</summary>
    /// <param name="notAs">The previous message, which is ignored.</param>
    private async Task<string> UntilUntrustedAsync(ScenarioCluster cluster, string notAs)
    {
        V1KvCluster current = await cluster.UntilAsync(
            "say that certificates do not fit",
            observed => observed.Status?.Conditions?.Any(each => each.Message != notAs &&
                each is { Type: "Degraded", Status: "True", Reason: "EtcdUntrusted" }) == true);
        Assert.Null(current.Status.ClusterId);
        Assert.Empty(cluster.Pods);
        Assert.Equal(3, (await cluster.Guard.ListAsync()).Count);
        string reported = current.Status.Conditions!.Single(each => each.Type == "Degraded").Message!;
        output.WriteLine(reported);
        return reported;
    }

    /// <summary>Under load, the new members join and are promoted; then the etcd members are removed on request.
    /// </summary>
    private async Task AdoptUnderLoadAsync(ScenarioCluster cluster, EtcdPods etcds, int seed)
    {
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        long start = Stopwatch.GetTimestamp();

        for (int voters = 1; voters <= 3; voters++)
        {
            await cluster.UntilAsync(
                $"have {voters} voters of ours", current => Voters(current) >= voters);
            output.WriteLine($"with {voters} of ours all agree at revision {await load.MustAgreeNowAsync()}");
        }

        V1KvCluster joined = await cluster.UntilAsync(
            "say that all are in", current => PhaseOf(current) == "AwaitingFinalize");
        Assert.Equal(3, joined.Status.Adoption!.ForeignMembers!.Count);
        output.WriteLine($"joined after {Stopwatch.GetElapsedTime(start).TotalSeconds:f1} s");
        await load.MoreAsync(100, WritesWithin);
        Assert.Equal(6, (await cluster.Guard.ListAsync()).Count);
        Assert.Equal(3, etcds.Serving().Count);

        long finalized = Stopwatch.GetTimestamp();
        await cluster.ChangeAsync("""{"bootstrap":{"fromEtcd":{"finalize":true}}}""");
        for (int others = 2; others >= 0; others--)
        {
            await cluster.UntilAsync(
                $"have {others} members left that are not ours",
                current => current.Status.Adoption!.ForeignMembers!.Count <= others);
            await load.MustAgreeNowAsync();
        }

        await cluster.UntilAsync("say that it is adopted", current => ScenarioCluster.IsTrue(current, "Adopted"));
        V1KvCluster ready = await cluster.UntilReadyAsync();
        output.WriteLine(
            $"finalized after {Stopwatch.GetElapsedTime(finalized).TotalSeconds:f1} s, longest pause "
            + $"{load.LongestPauseSince(start).TotalMilliseconds:f0} ms");
        Assert.All(
            await cluster.Guard.ListAsync(),
            line => Assert.StartsWith(cluster.Name, line.Name, StringComparison.Ordinal));
        Assert.Equal(ready.Status.ClusterId, joined.Status.ClusterId);
        await etcds.UntilServingAsync(count: 0);
        await load.MoreAsync(50, WritesWithin);

        output.WriteLine(await load.MustHoldAsync());
        Assert.All(load.Refusals, each => Assert.True(IsRetriable(each.Code, each.Detail), $"{each}"));
    }

    /// <summary>Whether a client would retry this error, on the same member or another.</summary>
    private static bool IsRetriable(StatusCode code, string detail) =>
        code is StatusCode.Unavailable or StatusCode.DeadlineExceeded
        || (code == StatusCode.Unknown && detail is Dropped or Ended);

    private static string? PhaseOf(V1KvCluster cluster) => cluster.Status.Adoption?.Phase;

    private static int Voters(V1KvCluster cluster) =>
        cluster.Status.Members?.Count(line => line.Role is "Voter" or "Leader") ?? 0;
}
