using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Crashes;

/// <summary>Kills the node with SIGKILL at random moments under load.</summary>
public sealed class CrashTests
{
    private const int LaneCount = 4; // parallel runs overlap their waits
    private const int RoundsOfLane = 50;
    private const int RoundsOfJudge = 6;

    [Theory]
    [Seeds(1)]
    public Task KvNode_keeps_every_acknowledged_write(int seed) => Task.WhenAll(
        Enumerable.Range(seed, LaneCount).Select(lane => LiveAsync(NodeProgram.Ours, lane, RoundsOfLane)));

    /// <summary>Validates the test harness against etcd.</summary>
    [Theory]
    [Seeds(1)]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public Task Etcd_keeps_every_acknowledged_write(int seed) => LiveAsync(NodeProgram.Etcd35, seed, RoundsOfJudge);

    private static async Task LiveAsync(NodeProgram program, int seed, int count)
    {
        using var rounds = new CrashRounds(program, seed);
        await rounds.RunAsync(count);
    }
}
