using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Tests <c>--compact-before-full</c> with real members, and with clients that write as fast as they can.
/// </summary>
public sealed class CompactBeforeFullTests(ITestOutputHelper output)
{
    private const string Flag = "--compact-before-full";
    private const int Mebibyte = 1 << 20;
    private const int KeyCount = 4;

    private static readonly ByteString Prefix = ByteString.CopyFromUtf8("k");

    private static CallOptions Options => new(
        deadline: DateTime.UtcNow + TimeSpan.FromMinutes(3), cancellationToken: TestContext.Current.CancellationToken);

    [Theory]
    [InlineData(16_000, 32)]
    [InlineData(1_000_000, 4)]
    public async Task A_store_takes_ten_times_its_quota_and_a_watcher_misses_nothing(int valueBytes, int writers)
    {
        const int QuotaBytes = 64 * Mebibyte;
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours], Flag, Quota(QuotaBytes));
        using var writing = new ClientChannel(cluster.Nodes["m1"].Url);
        using var watching = new ClientChannel(cluster.Nodes["m1"].Url);
        int count = (10 * QuotaBytes / valueBytes) + 1;

        // The watcher keeps up in that it is never more than a quarter of the quota behind, however busy the machine.
        using var lead = new SemaphoreSlim(QuotaBytes / 4 / valueBytes);
        Task watched = WatchAsync(watching, count, onEvent: () => lead.Release());
        Task written = RepeatAsync(count, writers, async number =>
        {
            Assert.True(await lead.WaitAsync(TimeSpan.FromMinutes(1)), "The watcher receives no events.");
            await new KV.KVClient(writing).PutAsync(Put($"k{number % KeyCount}", valueBytes), Options);
        });
        await Task.WhenAll(watched, written);

        long keptBytes = await CountKeptAsync(cluster, "m1") * valueBytes;
        StatusResponse status = await cluster.StatusAsync("m1");
        output.WriteLine($"{keptBytes / Mebibyte} MiB of history stay, in a file of {status.DbSize / Mebibyte} MiB");
        Assert.InRange(keptBytes, QuotaBytes * 0.45, QuotaBytes);
        Assert.Empty(status.Errors);
    }

    /// <summary>The first leader lacks the flag, like a member of an earlier release.</summary>
    [Fact]
    public async Task Followers_and_a_new_leader_make_room()
    {
        const int QuotaBytes = 32 * Mebibyte;
        const int ValueBytes = 64_000;
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours],
            settings => settings with { Extra = settings.Name == "m1" ? [] : [Flag, Quota(QuotaBytes)] });
        using var channel = new ClientChannel(cluster.Nodes["m2"].Url);

        foreach (string leader in (string[])["m1", "m3"])
        {
            await cluster.LeadAsync(leader);
            await RewriteAsync(new KV.KVClient(channel), 3 * QuotaBytes / ValueBytes, ValueBytes, writers: 8);
        }

        Assert.InRange(await CountKeptAsync(cluster, "m2") * ValueBytes, QuotaBytes / 3, QuotaBytes);
        Assert.Empty((await cluster.StatusAsync("m2")).Errors);
    }

    [Fact]
    public async Task Current_keys_that_fill_the_quota_raise_the_alarm_and_cost_no_history()
    {
        const int QuotaBytes = 16 * Mebibyte;
        const int ValueBytes = 200_000;
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours], Flag, Quota(QuotaBytes));
        using var channel = new ClientChannel(cluster.Nodes["m1"].Url);
        var kv = new KV.KVClient(channel);
        await RewriteAsync(kv, count: 100, valueBytes: 10, writers: 1);

        int count = 0;
        RpcException refused = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            for (; count < 2 * QuotaBytes / ValueBytes; count++)
                await kv.PutAsync(Put($"new{count}", ValueBytes), Options);
        });

        Assert.Equal("etcdserver: mvcc: database space exceeded", refused.Status.Detail);
        Assert.InRange(count * ValueBytes, QuotaBytes * 0.9, QuotaBytes);
        Assert.Contains("NOSPACE", Assert.Single((await cluster.StatusAsync("m1")).Errors), StringComparison.Ordinal);
        Assert.Equal(-1, await ReadCompactRevisionAsync(cluster, "m1"));
    }

    /// <summary>A snapshot keeps the pages that it reads from being reused, although their history is compacted.
    /// </summary>
    [Fact]
    public async Task The_file_passes_the_quota_during_a_slow_snapshot_and_shrinks_afterwards()
    {
        const int QuotaBytes = 48 * Mebibyte;
        const int ValueBytes = 100_000;
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours], Flag, Quota(QuotaBytes));
        using var writing = new ClientChannel(cluster.Nodes["m1"].Url);
        using var reading = new ClientChannel(cluster.Nodes["m1"].Url);
        await RewriteAsync(new KV.KVClient(writing), 30 * Mebibyte / ValueBytes, ValueBytes, writers: 1);

        using (var snapshot = new Maintenance.MaintenanceClient(reading).Snapshot(new SnapshotRequest(), Options))
        {
            Assert.True(await snapshot.ResponseStream.MoveNext());
            await RewriteAsync(new KV.KVClient(writing), QuotaBytes / ValueBytes, ValueBytes, writers: 1);
            Assert.True((await cluster.StatusAsync("m1")).DbSize > QuotaBytes);
        }

        await cluster.UntilAsync("the file shrinks", async () => (await cluster.StatusAsync("m1")).DbSize < QuotaBytes);
        Assert.Empty((await cluster.StatusAsync("m1")).Errors);
    }

    /// <summary>Kubernetes' API server compacts to the revision that it saw five minutes earlier.</summary>
    [Fact]
    public async Task A_client_that_compacts_gets_the_answers_that_etcd_would_give()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours], Flag, Quota(8 * Mebibyte));
        using var channel = new ClientChannel(cluster.Nodes["m1"].Url);
        var kv = new KV.KVClient(channel);
        await RewriteAsync(kv, count: 200, valueBytes: 100_000, writers: 1);
        Assert.True(await ReadCompactRevisionAsync(cluster, "m1") > 20);

        await kv.CompactAsync(new CompactionRequest { Revision = 10 }, Options);
        await kv.CompactAsync(new CompactionRequest { Revision = 20, Physical = true }, Options);

        foreach (long repeated in (long[])[20, 15])
        {
            RpcException refused = await Assert.ThrowsAsync<RpcException>(
                () => kv.CompactAsync(new CompactionRequest { Revision = repeated }, Options).ResponseAsync);
            Assert.Equal(StatusCode.OutOfRange, refused.StatusCode);
        }
    }

    [Fact]
    public async Task History_does_not_fill_the_memory()
    {
        const int HeapBytes = 64 * Mebibyte;
        const int PutsPerTxn = 128;
        const int IndexBytesPerRevision = 24;
        var heap = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}" };
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours], settings => settings with { Extra = [Flag], Environment = heap });
        using var channel = new ClientChannel(cluster.Nodes["m1"].Url);
        var txn = new TxnRequest();
        for (int key = 0; key < PutsPerTxn; key++)
            txn.Success.Add(new RequestOp { RequestPut = Put($"{key}", valueBytes: 0) });

        await RepeatAsync(
            HeapBytes / IndexBytesPerRevision / PutsPerTxn,
            writers: 8,
            _ => new KV.KVClient(channel).TxnAsync(txn, Options).ResponseAsync);

        Assert.InRange(await CountKeptAsync(cluster, "m1") * PutsPerTxn, 400_000, 1_000_000);
    }

    private static string Quota(int bytes) => $"--quota-backend-bytes={bytes}";

    private static PutRequest Put(string key, int valueBytes) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(new byte[valueBytes]) };

    private static Task RewriteAsync(KV.KVClient kv, int count, int valueBytes, int writers)
    {
        PutRequest[] puts = [.. Enumerable.Range(0, KeyCount).Select(key => Put($"k{key}", valueBytes))];
        return RepeatAsync(count, writers, number => kv.PutAsync(puts[number % KeyCount], Options).ResponseAsync);
    }

    private static Task RepeatAsync(int count, int writers, Func<int, Task> write) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = writers }, async (number, _) => await write(number));

    // Each put has a revision of its own, and the first is revision 2.
    private static async Task WatchAsync(ClientChannel channel, int count, Action onEvent)
    {
        using var call = new Watch.WatchClient(channel).Watch(Options);
        var create = new WatchCreateRequest { Key = Prefix, RangeEnd = ByteString.CopyFrom(0), StartRevision = 2 };
        await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create });
        for (long next = 2; next < count + 2;)
        {
            Assert.True(await call.ResponseStream.MoveNext());
            Assert.False(call.ResponseStream.Current.Canceled, $"The watcher was canceled before revision {next}.");
            foreach (Mvccpb.Event change in call.ResponseStream.Current.Events)
            {
                Assert.Equal(next++, change.Kv.ModRevision);
                onEvent();
            }
        }
    }

    private static async Task<long> CountKeptAsync(TestCluster cluster, string member) =>
        (await cluster.StatusAsync(member)).Header.Revision - await ReadCompactRevisionAsync(cluster, member);

    private static async Task<long> ReadCompactRevisionAsync(TestCluster cluster, string member)
    {
        var nothing = new HashKVRequest { Revision = -1 };
        return (await cluster.AskAsync<HashKVResponse>(member, "Maintenance/HashKV", nothing)).CompactRevision;
    }
}
