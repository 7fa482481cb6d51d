using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Checks that writes and leases survive leader changes.</summary>
public sealed class LeadershipTests(ITestOutputHelper output)
{
    private const int LeaseCount = 40; // more than are revoked at once

    // Short timeouts allow short lease TTLs.
    private static readonly string[] Quick = ["--heartbeat-interval=50", "--election-timeout=500"];
    private static readonly TimeSpan LoadMax = TimeSpan.FromSeconds(60);

    private static readonly NodeProgram[] ThreeOfOurs = [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours];

    public static TheoryData<string> Programs => new("ours", "etcd 3.5");

    /// <summary>When the paused leader resumes, all leases have expired by its own clock.</summary>
    [Fact]
    [OutsideGate("Its leases last three real seconds. SimulationTests pauses leaders and checks each lease.")]
    public async Task Leases_that_others_kept_alive_outlive_the_pause_of_a_leader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs, Quick);
        NodeProcess paused = cluster.Nodes[await cluster.LeaderAsync()];
        NodeProcess other = cluster.Nodes.Values.First(node => node != paused);
        using ShortLeases leases = await ShortLeases.GrantAsync(other.Url, LeaseCount);

        await paused.PauseAsync();
        await leases.KeepForAsync(ShortLeases.Ttl * 2);
        await paused.SendAsync("CONT");

        await leases.KeepForAsync(ShortLeases.Ttl * 2);
    }

    /// <summary>The election timeout is long here, so only a transfer can change the leader. An open watch delays the
    /// old leader's exit, so that the test can observe the transfer.</summary>
    [Fact]
    public async Task A_leader_that_is_asked_to_stop_hands_over_first_and_loses_no_write()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs, "--election-timeout=10000");
        string leader = await cluster.LeaderAsync();
        ulong id = await cluster.IdOfAsync(leader);
        NodeProcess stopping = cluster.Nodes[leader];
        string other = cluster.Nodes.Keys.First(name => name != leader);
        using var client = new RawGrpc(stopping.Url);
        await using RawStream open = await WatchAsync(client);
        await using var writer = new SteadyWriter(
            "stop/", () => [.. cluster.Nodes.Values.Where(node => node != stopping)]);
        await writer.MoreAsync(50, LoadMax);

        await stopping.SendAsync("TERM");
        await cluster.UntilAsync(
            "another leads",
            async () => (await cluster.StatusAsync(other)).Leader is not 0 and var leading && leading != id);
        Assert.False(stopping.HasExited);
        await cluster.StopAsync(leader);

        await writer.MoreAsync(50, LoadMax);
        await writer.MustAllBeAtAsync(cluster.Nodes[other]);
        await cluster.MustAgreeAsync();
    }

    /// <summary>A write forwarded during a leadership transfer must be handled by the new leader. Otherwise it would
    /// time out at its member, and count as a failure.</summary>
    [Fact]
    public async Task Writes_through_all_members_go_on_while_leadership_moves()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(ThreeOfOurs, "--election-timeout=10000");
        SteadyWriter[] writers =
        [
            .. Enumerable.Range(0, 12).Select(number => new SteadyWriter(
                $"move{number}/", () => [cluster.Nodes[$"m{1 + (number % 3)}"]], LoadMax)),
        ];
        for (int move = 0; move < 9; move++)
        {
            await cluster.LeadAsync($"m{1 + (move % 3)}");
            await Task.WhenAll(writers.Select(writer => writer.MoreAsync(5, LoadMax)));
        }

        output.WriteLine($"the longest wait was {writers.Max(writer => writer.LongestWait)}");
        foreach (SteadyWriter writer in writers)
        {
            await writer.MustAllBeAtAsync(cluster.Nodes["m1"]);
            await writer.DisposeAsync();
        }

        Assert.Equal(0, writers.Sum(writer => writer.Failures));
        await cluster.MustAgreeAsync();
    }

    /// <summary>Ending these streams lets clients move to a member that has a leader. Streams without require-leader
    /// stay open.</summary>
    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Streams_that_require_a_leader_end_after_a_period_without_one(string program)
    {
        NodeProgram one = program == "ours" ? NodeProgram.Ours : NodeProgram.Etcd35;
        await using TestCluster cluster = await TestCluster.StartAsync([one, one], Quick);
        using var client = new RawGrpc(cluster.Nodes["m1"].Url);
        var requested = new Dictionary<string, string> { ["hasleader"] = "true" };
        await using RawStream watch = await WatchAsync(client, requested);
        await using RawStream patient = await WatchAsync(client);
        await using RawStream keeping = client.Open("/etcdserverpb.Lease/LeaseKeepAlive", requested);
        await keeping.SendAsync(new LeaseKeepAliveRequest { ID = 1 }.ToByteArray());
        Assert.NotNull(await keeping.NextAsync(LoadMax));

        await cluster.KillAsync("m2");

        foreach (RawStream stream in (RawStream[])[watch, keeping])
        {
            RawAnswer end = await stream.Ended.WaitAsync(LoadMax);
            Assert.Equal((14, "etcdserver: no leader"), (end.Code, end.Detail));
        }

        Assert.False(patient.Ended.IsCompleted);
    }

    private static async Task<RawStream> WatchAsync(
        RawGrpc client, IReadOnlyDictionary<string, string>? requested = null)
    {
        RawStream stream = client.Open("/etcdserverpb.Watch/Watch", requested);
        var create = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("a") };
        await stream.SendAsync(new WatchRequest { CreateRequest = create }.ToByteArray());
        Assert.NotNull(await stream.NextAsync(LoadMax));
        return stream;
    }
}
