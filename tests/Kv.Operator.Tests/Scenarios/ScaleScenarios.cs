using System.Diagnostics;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Scales a cluster up and down under client load.</summary>
[Kubernetes(KubernetesAttribute.Real)]
public sealed class ScaleScenarios(ScenarioFixture site, ITestOutputHelper output) : IClassFixture<ScenarioFixture>
{
    [Theory]
    [Seeds(1)]
    public async Task From_one_to_three_to_five_to_three_to_one_no_acknowledged_write_is_lost(int seed)
    {
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateAsync(site, "scale", spec => spec.Replicas = 1);
        await cluster.UntilReadyAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        long start = Stopwatch.GetTimestamp();
        foreach (int replicas in new[] { 3, 5, 3, 1 })
        {
            long step = Stopwatch.GetTimestamp();
            await cluster.ScaleAsync(replicas);
            await cluster.UntilReadyAsync();
            await load.MoreAsync(50, TimeSpan.FromSeconds(30));
            output.WriteLine(
                $"{replicas} members after {Stopwatch.GetElapsedTime(step).TotalSeconds:f1} s, longest pause "
                + $"{load.LongestPauseSince(step).TotalMilliseconds:f0} ms");
        }

        output.WriteLine($"{load.RateSince(start):f0} writes a second");
        output.WriteLine(await load.MustHoldAsync());
    }
}
