using System.Globalization;
using Kv.Testing;

namespace Kv.Simulation.Tests;

/// <summary>Simulates whole clusters for many seeds. <c>KV_SEED</c> runs a single seed, and <c>KV_SIM_SECONDS</c>
/// sets a time limit. The test fails unless all seeds have run.</summary>
public sealed class SimulationTests
{
    private const int SeedCount = 500;

    [Fact]
    public void Nothing_acknowledged_is_lost_whatever_goes_wrong()
    {
        int seeds = SeedsAttribute.Only is null ? SeedCount : 1;
        var run = new SeedRun(
            from: SeedsAttribute.Only ?? SeedsAttribute.First, Environment.ProcessorCount, Console.WriteLine);
        run.Run(seeds, Setting("KV_SIM_SECONDS") is { } seconds ? TimeSpan.FromSeconds(seconds) : TimeSpan.MaxValue);
        Console.WriteLine(run.Summary);
        Assert.True(run.Failures.Count == 0, string.Join("\n\n", run.Failures));
        Assert.True(run.Passed == seeds, $"Only {run.Passed} of {seeds} seeds ran before KV_SIM_SECONDS ended.");
    }

    /// <summary>Checks determinism. The compared reports include a hash of the whole trace.</summary>
    [Theory]
    [Seeds(5)]
    public void A_seed_is_deterministic(int seed) => Assert.Equal(Simulation.Run(seed), Simulation.Run(seed));

    private static double? Setting(string variable) =>
        double.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out double number)
            ? number
            : null;
}
