using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("CrashTests simulates making room, and ClusterQuotaTests fills real members.")]
public sealed class FullStoreTests : RealNodeTest
{
    private const int PutsMax = 1000;

    [RealFact]
    public async Task A_full_store_accepts_writes_soon_after_its_keys_are_deleted()
    {
        await using ScenarioCluster cluster = await CreateAsync(1, spec => spec.Storage.Quota = "16Mi");
        await cluster.UntilReadyAsync();
        for (int number = 0; await TryPutAsync(cluster, number); number++)
            Assert.True(number < PutsMax, "The database does not fill up.");
        await cluster.UntilAsync(
            "ask for the deletion of keys",
            current => current.Status.Message!.Contains("Delete keys", StringComparison.Ordinal));

        var all = new DeleteRangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        await AskAsync(cluster, invoker => new KV.KVClient(invoker).DeleteRangeAsync(all, deadline: Deadline));

        await cluster.UntilReadyAsync(within: TimeSpan.FromSeconds(60));
        Assert.True(await TryPutAsync(cluster, 0));
    }

    private static DateTime Deadline => DateTime.UtcNow + TimeSpan.FromSeconds(10);

    private static async Task<bool> TryPutAsync(ScenarioCluster cluster, int number)
    {
        var put = new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"key/{number}"),
            Value = ByteString.CopyFrom(new byte[128 * 1024]),
        };
        try
        {
            await AskAsync(cluster, invoker => new KV.KVClient(invoker).PutAsync(put, deadline: Deadline));
            return true;
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }

    private static Task<T> AskAsync<T>(ScenarioCluster cluster, Func<CallInvoker, AsyncUnaryCall<T>> ask) =>
        cluster.AskAsync(
            ask, ScenarioCluster.WaitTimeout, failure => failure.StatusCode != StatusCode.ResourceExhausted);
}
