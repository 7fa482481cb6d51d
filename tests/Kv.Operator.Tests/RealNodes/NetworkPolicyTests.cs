using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

public sealed class NetworkPolicyTests : RealNodeTest
{
    private static readonly int[] Ports = [2379, 2380, 2381];

    [RealFact]
    public async Task A_policy_closes_an_open_cluster_to_all_but_the_listed_pods()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 1);
        Assert.True(ScenarioCluster.IsTrue(await cluster.UntilReadyAsync(), "Open"));
        string image = cluster.Pods[0].Spec.Containers![0].Image!;
        string address = cluster.Pods[0].Status.PodIP!;
        await Task.WhenAll(StartAsync("app"), StartAsync("scraper"), StartAsync("etcd"), StartAsync("other"));
        await UntilReachesAsync("other", address, Ports);

        // The operator and this test run outside the pod network.
        await cluster.ChangeAsync($$"""
            { "replicas": 2, "networkPolicy": { "enabled": true,
              "clientsFrom": [{ "podLabels": { "run": "app" } }, { "cidr": "{{RealCluster.Gateway}}/32" },
                { "namespaceName": "default", "podLabels": { "run": "other" } }],
              "metricsFrom": [{ "namespaceName": "{{Site.Space}}", "podLabels": { "run": "scraper" } }],
              "peersFrom": [{ "podLabels": { "run": "etcd" } }] } }
            """);

        Assert.False(ScenarioCluster.IsTrue(await cluster.UntilReadyAsync(), "Open"));
        string snapshot = await StartSnapshotAsync(cluster);
        await Task.WhenAll(
            UntilReachesAsync("other", address),
            UntilReachesAsync("app", address, 2379),
            UntilReachesAsync("etcd", address, 2380),
            UntilReachesAsync("scraper", address, 2381),
            UntilAsync("the snapshot", () => IsDoneAsync(snapshot)));
        Assert.Equal("Warning", await KubectlAsync(
            "get", "events", "--field-selector=reason=Open", "-o", "jsonpath={.items[*].type}"));

        async Task StartAsync(string pod)
        {
            await KubectlAsync("run", pod, $"--image={image}", "--", "--data-dir=/tmp/data");
            await KubectlAsync("wait", "--for=condition=Ready", $"pod/{pod}", "--timeout=2m");
        }
    }

    private Task UntilReachesAsync(string pod, string address, params int[] ports) => UntilAsync(
        $"{pod} to reach only the ports [{string.Join(", ", ports)}]",
        async () => (await Task.WhenAll(Ports.Select(async port =>
        {
            string url = $"http://{address}:{port}/{(port == 2381 ? "livez" : "version")}";
            (int code, _, string error) =
                await Site.Kubectl.TryAsync(["exec", "-n", Site.Space, pod, "--", "/app/kv-node", "probe", url]);
            return ports.Contains(port) ? code == 0 : error.Contains("Timeout", StringComparison.Ordinal);
        }))).All(isAsExpected => isAsExpected));
}
