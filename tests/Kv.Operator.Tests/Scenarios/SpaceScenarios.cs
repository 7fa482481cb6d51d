using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Tests databases that reach their quota.</summary>
[Collection(UntimedScenarioCollection.Name)]
[OutsideGate("CrashTests simulates making room, and ClusterQuotaTests fills real members.")]
public sealed class SpaceScenarios(ScenarioFixture site, ITestOutputHelper output)
{
    private const int ValueBytes = 128 * 1024;
    private const int PutsMax = 2000;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task A_cluster_with_only_a_quota_takes_ten_times_that_amount_as_rewrites()
    {
        const int Puts = 10 * (16 << 20) / ValueBytes;
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "busy", spec =>
        {
            spec.Replicas = 3;
            spec.Storage.Quota = "16Mi";
        });
        await cluster.UntilReadyAsync();
        var written = new Dictionary<string, ByteString>();

        for (int number = 0; number < Puts; number++)
            Assert.True(await TryPutAsync(cluster, written, $"few/{number % 8}", number), $"Put {number} was refused.");

        await MustBeThereAsync(cluster, written);
        var recent = new RangeRequest { Key = ByteString.CopyFromUtf8("few/1"), Revision = Puts - 40 };
        Assert.Single((await AskAsync(cluster, invoker => new KV.KVClient(invoker).RangeAsync(recent))).Kvs);
        Assert.Null((await cluster.GetAsync()).Status.CompactedAt);
    }

    /// <summary>The members do not compact by themselves here, like those of an earlier release. The test first fills
    /// the database with history, which the operator frees, and then with live data, which it cannot.</summary>
    [Fact]
    public async Task A_store_full_of_history_is_compacted_and_live_data_needs_a_larger_quota()
    {
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "small", spec =>
        {
            spec.Replicas = 3;
            spec.Storage.Quota = "16Mi";
            spec.Pod = new PodSpec { Flags = ["--compact-before-full=false"] };
        });
        await cluster.UntilReadyAsync();
        var written = new Dictionary<string, ByteString>();

        long start = Stopwatch.GetTimestamp();
        int puts = await FillAsync(cluster, written, number => $"few/{number % 8}");
        output.WriteLine($"full after {puts} puts of 8 keys");
        await cluster.UntilAsync("be compacted", current => current.Status.CompactedAt is not null);
        await UntilWrittenAsync(cluster, written, "few/0");
        V1KvCluster ready = await cluster.UntilReadyAsync();
        output.WriteLine($"writes go on after {Stopwatch.GetElapsedTime(start).TotalSeconds:f1} s");
        Assert.All(ready.Status.Members!, line => Assert.NotNull(line.DefragmentedAt));
        await MustBeThereAsync(cluster, written);
        var recent = new RangeRequest { Key = ByteString.CopyFromUtf8("few/1"), Revision = puts * 3 / 4 };
        RangeResponse old = await AskAsync(cluster, invoker => new KV.KVClient(invoker).RangeAsync(recent));
        Assert.Single(old.Kvs);

        puts = await FillAsync(cluster, written, number => $"many/{number}");
        output.WriteLine($"full again after {puts} puts of as many keys");
        V1KvCluster full = await cluster.UntilAsync(
            "say that it is full",
            current => current.Status.Conditions!.Any(each => each is { Type: "Degraded", Reason: "StoreFull" }));
        Assert.True(ScenarioCluster.IsTrue(full, "Available"));
        await MustBeThereAsync(cluster, written);

        await cluster.ChangeAsync("""{"storage":{"quota":"64Mi"}}""");
        await cluster.UntilReadyAsync();
        await UntilWrittenAsync(cluster, written, "many/0");
        await MustBeThereAsync(cluster, written);
        cluster.Guard.MustHaveSeenNothingWrong();
    }

    /// <summary>Puts until the quota is reached.</summary>
    /// <returns>The number of successful puts.</returns>
    private static async Task<int> FillAsync(
        ScenarioCluster cluster, Dictionary<string, ByteString> written, Func<int, string> keyOf)
    {
        for (int number = 0; number < PutsMax; number++)
        {
            if (!await TryPutAsync(cluster, written, keyOf(number), number))
                return number;
        }

        Assert.Fail($"After {PutsMax} puts there is still room.");
        return PutsMax;
    }

    private static async Task UntilWrittenAsync(
        ScenarioCluster cluster, Dictionary<string, ByteString> written, string key)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (!await TryPutAsync(cluster, written, key, PutsMax + 1))
        {
            Assert.True(
                Stopwatch.GetElapsedTime(start) < ScenarioCluster.WaitTimeout,
                cluster.Describe(await cluster.GetAsync()));
            await timer.WaitForNextTickAsync();
        }
    }

    /// <returns>False if the database is full.</returns>
    private static async Task<bool> TryPutAsync(
        ScenarioCluster cluster, Dictionary<string, ByteString> written, string key, int number)
    {
        byte[] value = new byte[ValueBytes];
        new Random(number).NextBytes(value);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(value) };
        try
        {
            await AskAsync(cluster, invoker =>
                new KV.KVClient(invoker).PutAsync(put, deadline: DateTime.UtcNow + AnswerMax));
            written[key] = put.Value;
            return true;
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }

    private static async Task MustBeThereAsync(ScenarioCluster cluster, Dictionary<string, ByteString> written)
    {
        foreach ((string key, ByteString value) in written)
        {
            var get = new RangeRequest { Key = ByteString.CopyFromUtf8(key) };
            RangeResponse response = await AskAsync(cluster, invoker =>
                new KV.KVClient(invoker).RangeAsync(get, deadline: DateTime.UtcNow + AnswerMax));
            Assert.True(
                response.Kvs.Count == 1 && response.Kvs[0].Value == value, $"{key} is not as it was acknowledged.");
        }
    }

    /// <summary>Tries the members in turn, because one may be defragmenting or restarting.</summary>
    private static Task<T> AskAsync<T>(ScenarioCluster cluster, Func<CallInvoker, AsyncUnaryCall<T>> ask) =>
        cluster.AskAsync(
            ask,
            ScenarioCluster.WaitTimeout,
            failure => failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded);
}
