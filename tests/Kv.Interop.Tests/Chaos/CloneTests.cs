using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Chaos;

/// <summary>Starts processes on copies of the members' data directories, as a cloned VM or a restore drill does. The
/// cluster has no TLS.</summary>
public sealed class CloneTests
{
    private const string Refusal = "refused a process that claims a member's ID";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("m3")]
    [InlineData("m1 m2 m3")]
    public async Task Copies_of_members_are_refused_and_the_history_stays_linearizable(string copied)
    {
        await using ChaosCluster chaos = await ChaosCluster.StartWithoutProxiesAsync(seed: 1);
        List<NodeProcess> clones = [];
        try
        {
            await chaos.OutageMonitor.GoesOnAsync();
            foreach (string name in copied.Split(' '))
                clones.Add(await CloneAsync(chaos.Members.Nodes[name]));
            await chaos.Members.UntilAsync("the clones dial", () => Task.FromResult(clones.TrueForAll(HasDialled)));

            // The leader restarts. Then the original of a clone is down while a member that it dials restarts.
            await RestartAsync(chaos, await chaos.Members.LeaderAsync());
            await RestartAsync(chaos, "m3", "m1");
            await RestartAsync(chaos, await chaos.Members.LeaderAsync());

            await chaos.MustBeLinearizableAsync();
            await chaos.Members.MustAgreeAsync();
            foreach (NodeProcess clone in clones)
                Assert.DoesNotContain("peer became active", clone.Output, StringComparison.Ordinal);
            NodeProcess member = chaos.Members.Nodes["m2"];
            Assert.True(await member.WaitForOutputAsync(Refusal, WaitTimeout), member.Output);
            string series = $"kv_node_peer_claims_refused_total{{From=\"{await chaos.Members.IdOfAsync("m3"):x}\"}}";
            await chaos.Members.UntilAsync(series, async () => await Metrics.ReadAsync(member.Url, series) > 0);
        }
        finally
        {
            foreach (NodeProcess clone in clones)
                await clone.DisposeAsync();
        }
    }

    private static bool HasDialled(NodeProcess clone) =>
        clone.Output.Contains("possible copy", StringComparison.Ordinal)
        || clone.Output.Contains("peer became active", StringComparison.Ordinal);

    // Kills the members, then starts them in reverse order.
    private static async Task RestartAsync(ChaosCluster chaos, params string[] names)
    {
        foreach (string name in names)
            await chaos.Members.KillAsync(name);
        foreach (string name in Enumerable.Reverse(names))
            await chaos.Members.RestartAsync(name);
        await chaos.OutageMonitor.GoesOnAsync();
    }

    // The clone keeps all flags but its listen addresses. The pause makes the copy consistent, like a disk snapshot.
    private static async Task<NodeProcess> CloneAsync(NodeProcess original)
    {
        NodeSettings settings = original.Settings with
        {
            DataDirectory = original.Settings.DataDirectory + "-copy",
            ClientAddress = Loopback.NextAddress(),
            PeerAddress = Loopback.NextAddress(),
            AdvertisedPeerAddress = original.Settings.PeerAddress,
            Extra = ["--log-level", "debug"],
        };
        await original.PauseAsync();
        await ProgramRun.StartAsync("/bin/cp", ["-a", original.Settings.DataDirectory, settings.DataDirectory]);
        await original.SendAsync("CONT");
        return NodeProcess.Launch(original.Program, settings);
    }
}
