using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Crashes;

/// <summary>Kills the node with SIGKILL at random moments under load.</summary>
public sealed class CrashTests
{
    private const int LaneCount = 4; // parallel runs overlap their waits
    private const int RoundsOfLane = 50;
    private const int RoundsOfJudge = 6;

    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(160);

    [Fact]
    public async Task KvNode_keeps_every_acknowledged_write()
    {
        int seed = Seed();
        int[] rounds = await Task.WhenAll(
            Enumerable.Range(seed, LaneCount).Select(lane => LiveAsync(NodeProgram.Ours, lane, RoundsOfLane)));
        Assert.All(rounds, count => Assert.True(count > RoundsOfLane / 4, $"Only {count} rounds in {TimeMax}."));
    }

    /// <summary>Validates the test harness against etcd.</summary>
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public Task Etcd_keeps_every_acknowledged_write() => LiveAsync(NodeProgram.Etcd35, Seed(), RoundsOfJudge);

    private static async Task<int> LiveAsync(NodeProgram program, int seed, int count)
    {
        using var rounds = new CrashRounds(program, seed);
        return await rounds.RunAsync(count, TimeMax);
    }

    private static int Seed()
    {
        string? expected = Environment.GetEnvironmentVariable("KV_SEED");
        return int.TryParse(expected, out int seed) ? seed : Environment.TickCount & 0xffff;
    }
}
