using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Chaos;

/// <summary>Injects network and process faults one after another under client load. After each fault, writes must
/// resume quickly and the member must catch up. The whole history must be linearizable.</summary>
[Collection(MeasuredCollection.Name)]
[OutsideGate("SimulationTests injects the same faults in simulated time.")]
public sealed class ChaosTests(ITestOutputHelper output)
{
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(2);

    [Theory]
    [Seeds(1)]
    public async Task Writes_continue_through_any_fault_of_one_member(int seed)
    {
        await using ChaosCluster chaos = await ChaosCluster.StartAsync(
            seed, "--snapshot-count", "500", "--snapshot-catchup-entries", "100");
        var random = new Random(seed);
        ChaosFault[] faults = [.. ChaosFault.All];
        random.Shuffle(faults);
        List<TimeSpan> elections = [];
        foreach (ChaosFault fault in faults)
        {
            string leader = await chaos.Members.LeaderAsync();
            string victim = fault.OfLeader ? leader : ChaosCluster.Others(leader).ElementAt(random.Next(2));
            TimeSpan outage = await SufferAsync(chaos, fault, victim);
            if (fault.CostsAnElection)
                elections.Add(outage);
        }

        elections.Sort();
        TimeSpan median = elections[elections.Count / 2];
        int operations = await chaos.MustBeLinearizableAsync();
        output.WriteLine($"{operations} operations; median of elections {median.TotalMilliseconds:f0} ms");
        await chaos.Members.MustAgreeAsync();
    }

    private async Task<TimeSpan> SufferAsync(ChaosCluster chaos, ChaosFault fault, string victim)
    {
        chaos.OutageMonitor.TakeLongestPause();
        await fault.Begin(chaos, victim);
        await chaos.OutageMonitor.GoesOnAsync();

        // This delay is the duration of the fault.
        await Task.Delay(FaultTime, TestContext.Current.CancellationToken);
        await fault.End(chaos, victim);
        await chaos.MustCatchUpAsync(victim);
        TimeSpan outage = chaos.OutageMonitor.TakeLongestPause();
        output.WriteLine($"{fault.Name}: {outage.TotalMilliseconds:f0} ms");
        Assert.True(outage <= fault.OutageMax, $"{fault.Name}: {outage}, at most {fault.OutageMax}");
        return outage;
    }
}
