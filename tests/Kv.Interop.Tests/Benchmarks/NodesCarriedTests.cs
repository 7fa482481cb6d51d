using System.CommandLine;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Benchmarks.Kubernetes;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Benchmarks;

/// <summary>Checks that the benchmark "nodes carried" does its work, and not how fast the store is.</summary>
[OutsideGate(OutsideGateAttribute.TestsTheHarness)]
public sealed class NodesCarriedTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_trial_loses_no_event_and_the_used_store_is_refused_afterwards(bool isOurs)
    {
        NodeProgram program = isOurs ? NodeProgram.Ours : NodeProgram.Etcd35;
        await using TestCluster cluster = await TestCluster.StartAsync([program]);
        string[] trial =
            [$"--endpoints={cluster.Nodes["m1"].Url}", "--nodes=100", "--once", "--seconds=2", "--warmup-writes=10"];

        (int code, string output) = await RunAsync(trial);

        Assert.Matches(@"\n\| 100 \| [1-9].* \| (carried|\w+ are too slow) \|\n", output);
        Assert.Equal(0, code);
        Assert.Equal(
            (1, "The store has keys. Use an empty one, because it will be compacted.\n"), await RunAsync(trial));
    }

    [Fact]
    public async Task A_watcher_notices_an_event_that_it_does_not_get()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        using var store = new StoreClient([$"{cluster.Nodes["m1"].Url}"], () => new GrpcChannelOptions());
        var type = new ObjectType("pods", valueBytes: 100, store);
        await type.FillAsync(1, grant: null, Token); // revision 2
        await type.WriteAsync(0, deletes: false, due: 0);
        using var whole = new TypeWatcher(type, type.Connections[0]);
        using var late = new TypeWatcher(type, type.Connections[1]);
        await whole.StartAsync(revision: 2);
        await late.StartAsync(revision: 3);

        await type.WriteAsync(0, deletes: false, due: 0);

        await cluster.UntilAsync("the events arrive", () => Task.FromResult(whole.HasAll && late.Delays.Count == 1));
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
        using var watcher = new TypeWatcher(type, type.Connections[0]);
        await watcher.StartAsync((await type.GetAsync(0)).Header.Revision);

        await Task.WhenAll(Enumerable.Range(0, Objects).Select(index => type.WriteAsync(index, false, due: 0)));

        await cluster.UntilAsync("the events arrive", () => Task.FromResult(watcher.HasAll));
        Assert.Equal(Objects, watcher.Delays.Count);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(300, 268)]
    [InlineData(1000, 893)]
    [InlineData(77_000, 68_750)]
    [InlineData(500_000, 100_000)]
    public async Task The_search_ends_near_the_limit_although_each_size_fails_once(int limit, int least)
    {
        HashSet<int> tried = [];

        int found = await SizeSearch.RunAsync(
            first: 1000, most: 100_000, nodes => Task.FromResult(!tried.Add(nodes) && nodes <= limit));

        Assert.InRange(found, least, Math.Min(limit, 100_000));
    }

    [Theory]
    [InlineData("--seconds=0", "--seconds must be a number from 1 to 86400.")]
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
        int code = await new Kv.Benchmarks.CommandLine().Build().Parse(["nodes-carried", .. arguments]).InvokeAsync(
            new InvocationConfiguration { Output = output, Error = output, ProcessTerminationTimeout = null }, Token);
        return (code, output.ToString());
    }
}
