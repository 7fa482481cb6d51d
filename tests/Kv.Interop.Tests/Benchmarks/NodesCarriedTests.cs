using System.CommandLine;
using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Benchmarks.Kubernetes;
using Kv.Benchmarks.Measurements;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Benchmarks;

/// <summary>Checks that the benchmark "nodes carried" does its work, and not how fast the store is.</summary>
[OutsideGate(OutsideGateAttribute.TestsTheHarness)]
public sealed class NodesCarriedTests
{
    private const string Refusal = "The store has been used. Use a new one, because it will be compacted.\n";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true, "RangeStream")]
    [InlineData(false, "Range")]
    public async Task A_trial_loses_no_event_and_the_used_store_is_refused_afterwards(bool isOurs, string method)
    {
        NodeProgram program = isOurs ? NodeProgram.Ours : NodeProgram.Etcd35;
        await using TestCluster cluster = await TestCluster.StartAsync([program]);
        string[] trial = [$"--endpoints={cluster.Nodes["m1"].Url}", "--nodes=100", "--seconds=2"];

        (int code, string output) = await RunAsync(trial);

        Assert.Matches(@"^verdict +(carried|\w+ are too slow)\n", output);
        Assert.Matches($@"\nlist_method +{method}\n", output);
        Assert.Equal(0, code);
        Assert.Equal((1, Refusal), await RunAsync(trial));
    }

    [Fact]
    public async Task A_filled_store_serves_only_a_trial_of_its_own_size()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        string endpoints = $"--endpoints={cluster.Nodes["m1"].Url}";

        Assert.Equal((0, ""), await RunAsync([endpoints, "--nodes=20", "--fill-only"]));

        Assert.Equal((1, Refusal), await RunAsync([endpoints, "--nodes=21"]));
        Assert.Matches(
            @"\nlist_method +Range\n",
            (await RunAsync([endpoints, "--nodes=20", "--seconds=1", "--no-stream"])).Output);
    }

    [Fact]
    public async Task A_store_that_others_have_written_and_a_second_cluster_are_left_alone()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        await using TestCluster other = await TestCluster.StartAsync([NodeProgram.Ours]);
        string[] trial = ["--nodes=20", "--endpoints", $"{cluster.Nodes["m1"].Url}"];
        Assert.Equal(
            (1, "The endpoints belong to different clusters.\n"),
            await RunAsync([.. trial, $"{other.Nodes["m1"].Url}"]));
        await RunAsync([.. trial, "--fill-only"]);

        await cluster.AskAsync<PutResponse>("m1", "KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8("real") });

        Assert.Equal((1, Refusal), await RunAsync(trial));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_list_reads_every_object(bool streams)
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("pods", Profile.ObjectBytes, store);
        await type.FillAsync(450, grant: null, Token);
        var list = new ObjectList(type, type.Connections[0]);

        Assert.Equal(450, await list.ReadAsync(streams, pageKeys: 100));
        Assert.Equal(streams, list.WasStreamed);
    }

    // A list of one second occurs 2.4 times in five minutes, which is 0.8% of the time.
    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(2, 0, true)]
    [InlineData(0, 2, false)]
    [InlineData(0, 4, true)]
    [InlineData(1, 1, true)]
    public void Slow_phases_count_by_their_share_of_five_minutes(int listSeconds, int compactionSeconds, bool isSlow)
    {
        const int Quiet = 20;
        static long At(double seconds) => (long)((1 + seconds) * Stopwatch.Frequency);
        var cycle = new Cycle();
        cycle.Begin(Phase.Quiet, At(0));
        cycle.Begin(Phase.List, At(Quiet));
        cycle.Begin(Phase.Compaction, At(Quiet + listSeconds));
        cycle.Begin(Phase.Over, At(Quiet + listSeconds + compactionSeconds));
        var writes = new CycleLatencies(cycle);

        for (double due = 0.005; due < Quiet + listSeconds + compactionSeconds; due += 0.01)
            writes.Record(At(due), At(due + (due < Quiet ? 0.001 : 0.5)));

        Assert.Equal(isSlow, writes.P99() >= TrialResult.WriteLimit);
    }

    [Theory]
    [InlineData(StallCause.Machine, 60, StallCause.Machine)]
    [InlineData(StallCause.Disk, 60, StallCause.Disk)]
    [InlineData(StallCause.Machine, 40, StallCause.Member)]
    public void A_stall_is_the_members_unless_something_else_stood_still_for_half_of_it(
        StallCause stalled, int percent, StallCause named)
    {
        long unit = Stopwatch.Frequency / 100;
        using var stalls = new StallWatch(directory: null);

        stalls.Record(stalled, from: 0, to: (100 + percent) * unit);

        Assert.Equal(named, stalls.CauseOf(from: 100 * unit, to: 200 * unit));
    }

    [Fact]
    public async Task A_watcher_notices_an_event_that_it_does_not_get()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("pods", valueBytes: 100, store);
        await type.FillAsync(1, grant: null, Token); // revision 2
        await type.WriteAsync(0, deletes: false, due: 0);
        var delays = new CycleLatencies(new Cycle());
        using var whole = new TypeWatcher(type, type.Connections[0], new CycleLatencies(new Cycle()));
        using var late = new TypeWatcher(type, type.Connections[1], delays);
        await whole.StartAsync(revision: 2);
        await late.StartAsync(revision: 3);

        await type.WriteAsync(0, deletes: false, due: 0);

        await cluster.UntilAsync("the events arrive", () => Task.FromResult(whole.HasAll && delays.Count == 1));
        Assert.False(late.HasAll);
    }

    [Fact]
    public async Task A_write_is_repeated_after_a_conflict()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("pods", valueBytes: 100, store);
        await type.FillAsync(1, grant: null, Token);
        ByteString key = (await type.GetAsync(0)).Kvs[0].Key;
        await store.Kv.PutAsync(new PutRequest { Key = key }, cancellationToken: Token);

        await type.WriteAsync(0, deletes: true, due: 0);

        Assert.Empty((await type.GetAsync(0)).Kvs);
    }

    [Fact]
    public async Task A_refused_write_and_a_lost_connection_are_failures()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("events", valueBytes: 100, store);

        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => type.CreateAsync(0, lease: 7));
        await type.CreateAsync(0, lease: 0);
        type.Connections[0].Dispose();

        Assert.Equal("/etcdserverpb.KV/Txn was refused", refused.Status.Detail);
        await Assert.ThrowsAsync<RpcException>(() => type.GetAsync(0));
    }

    [Fact]
    public async Task Calls_beyond_the_flow_control_windows_wait_and_all_their_events_arrive()
    {
        const int Objects = 2000; // 20 MB to each side
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Etcd35]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("pods", Profile.ObjectBytes, store);
        await type.FillAsync(Objects, grant: null, Token);
        var delays = new CycleLatencies(new Cycle());
        using var watcher = new TypeWatcher(type, type.Connections[0], delays);
        await watcher.StartAsync((await type.GetAsync(0)).Header.Revision);

        await Task.WhenAll(Enumerable.Range(0, Objects).Select(index => type.WriteAsync(index, false, due: 0)));

        await cluster.UntilAsync("the events arrive", () => Task.FromResult(watcher.HasAll));
        await cluster.UntilAsync("their delays are counted", () => Task.FromResult(delays.Count == Objects));
    }

    [Theory]
    [InlineData("--seconds=0", "--seconds must be a number from 1 to 240.")]
    [InlineData("--cacert=/missing", "/missing")]
    [InlineData("--endpoints=localhost:2379", "--endpoints needs URLs with http or https, not 'localhost:2379'.")]
    public async Task A_wrong_option_is_named(string option, string error)
    {
        (int code, string output) = await RunAsync(["--endpoints=http://127.0.0.1:1", option]);

        Assert.Contains(error, output, StringComparison.Ordinal);
        Assert.Equal(1, code);
    }

    private static async Task<(int Code, string Output)> RunAsync(string[] arguments)
    {
        await using var output = new StringWriter();
        int code = await new Kv.Benchmarks.CommandLine().Build().Parse(["kubernetes", .. arguments]).InvokeAsync(
            new InvocationConfiguration { Output = output, Error = output, ProcessTerminationTimeout = null }, Token);
        return (code, output.ToString());
    }
}
