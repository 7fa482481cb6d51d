using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("PeerTlsTests checks the addresses of peers, and RollScenarios restarts them with TLS.")]
public sealed class PeerAddressTests : RealNodeTest
{
    /// <summary>A rejected peer dials again ten times a second.</summary>
    private static readonly TimeSpan Observed = TimeSpan.FromSeconds(4);

    /// <summary>A new pod connects before DNS knows it, and the failed reverse lookup is cached for 30 seconds.
    /// </summary>
    [RealFact]
    public async Task Members_accept_a_restarted_peer_although_reverse_lookups_are_cached()
    {
        await using ScenarioCluster cluster =
            await CreateAsync(replicas: 3, spec => spec.Tls = new TlsSpec { Peer = new() });
        await cluster.UntilReadyAsync();

        foreach (string member in (string[])[$"{cluster.Name}-1", $"{cluster.Name}-2"])
        {
            string old = cluster.PodOf(member).Uid();
            await KubectlAsync("delete", "pod", member, "--wait=false");
            await cluster.UntilPodsAsync("serve again", pods =>
                pods.Any(pod => pod.Name() == member && pod.Uid() != old && ScenarioCluster.IsServing(pod)));

            int before = await CountRejectionsAsync(cluster);
            Assert.False(
                await HappensWithinAsync(Observed, async () => await CountRejectionsAsync(cluster) > before + 2),
                $"{cluster.Name}-0 still rejects a peer after {member} has become ready.");
        }
    }

    // A lookup that began before the pod was published may still fail, once for each of the peer's two streams.
    private async Task<int> CountRejectionsAsync(ScenarioCluster cluster) =>
        (await KubectlAsync("logs", $"{cluster.Name}-0")).Split("does not match any of DNSNames").Length - 1;
}
