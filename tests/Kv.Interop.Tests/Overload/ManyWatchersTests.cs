using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Sends one value to 1,000 watchers on as many connections: 200 kB from a member with 512 MiB. If
/// <c>KV_WATCHERS</c> asks for more watchers, the value has 1 MB and the member 1 GiB.</summary>
[Collection(MeasuredCollection.Name)]
[OutsideGate("PendingTotalTests and WatchCostTests count what watchers hold.")]
public sealed class ManyWatchersTests(ITestOutputHelper output)
{
    private const int DefaultCount = 1000;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("config");

    [Fact]
    public async Task Every_watcher_that_reads_gets_a_large_value_and_keeps_its_connection()
    {
        int count = TestScale.Of("KV_WATCHERS", DefaultCount);
        bool isLarge = count > DefaultCount;
        using var directory = new TempDirectory();
        using var container = new MemberContainer(isLarge ? 1 << 30 : 512 << 20);
        await using NodeProcess node =
            await NodeProcess.StartAsync(NodeProgram.Ours, container.Hold(new NodeSettings(directory["m1"])));
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(isLarge ? 300 : 90));
        ByteString value = NumberedValue.Of(1, isLarge ? 1_000_000 : 200_000);

        List<Task<Exception?>> watchers = [];
        foreach (int[] batch in Enumerable.Range(0, count).Chunk(100))
        {
            TaskCompletionSource[] created = [.. batch.Select(_ => new TaskCompletionSource())];
            Task<Exception?>[] started =
            [
                .. created.Select(each =>
                    Record.ExceptionAsync(() => WatchAsync(node, value, each, deadline.Token)).AsTask()),
            ];
            watchers.AddRange(started);
            await Task.WhenAll(created.Zip(started, (ready, ended) => Task.WhenAny(ready.Task, ended)));
        }

        using var writer = new SingleConnection(node);
        await writer.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = Key, Value = value }, deadline.Token);
        string[] faults = [.. (await Task.WhenAll(watchers)).OfType<Exception>().Select(fault => fault.Message)];
        output.WriteLine($"The member ran with {container}");
        Assert.False(node.HasExited, node.Output);
        Assert.True(faults is [], $"{faults.Length} of {count} failed: {string.Join('\n', faults.Distinct())}");
    }

    private static async Task WatchAsync(
        NodeProcess node, ByteString value, TaskCompletionSource created, CancellationToken cancellationToken)
    {
        using var connection = new SingleConnection(node);
        using OpenCall call = connection.Open("Watch/Watch");
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } };
        await call.SendAsync(create, cancellationToken);
        Assert.False((await call.ReadAsync<WatchResponse>(cancellationToken)).Canceled);
        created.SetResult();

        // The value is the last field of the response.
        await call.SkimAsync(value.Memory, cancellationToken);
        await connection.CheckAsync();
    }
}
