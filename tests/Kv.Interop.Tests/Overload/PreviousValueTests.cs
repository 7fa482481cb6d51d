using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Testing;
using Mvccpb;

namespace Kv.Interop.Tests.Overload;

/// <summary>Makes small writes whose previous values fill much of a 384 MiB heap. A rejected write is repeated, so the
/// checks also fail if it was applied.</summary>
[Collection(MeasuredCollection.Name)]
[OutsideGate("ResponseMemoryTests checks the memory of previous values.")]
public sealed class PreviousValueTests
{
    private const int ValueBytes = 1_000_000;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deletion_returns_a_hundred_megabytes_of_previous_values(bool isInTxn)
    {
        const int KeyCount = 100;
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory);
        using var connection = new SingleConnection(node);
        using var deadline = new CancellationTokenSource(WaitTimeout);
        await FillAsync(connection, KeyCount, deadline.Token);

        var delete = new DeleteRangeRequest { Key = Key(0), RangeEnd = Key(KeyCount), PrevKv = true };
        var txn = new TxnRequest { Success = { new RequestOp { RequestDeleteRange = delete } } };
        DeleteRangeResponse response = isInTxn
            ? (await CallAsync<TxnResponse>(connection, "KV/Txn", txn, deadline.Token)).Responses[0].ResponseDeleteRange
            : await CallAsync<DeleteRangeResponse>(connection, "KV/DeleteRange", delete, deadline.Token);

        Assert.Equal(KeyCount, response.Deleted);
        Assert.Equal(KeyCount, response.PrevKvs.Count);
        foreach ((int number, KeyValue previous) in response.PrevKvs.Index())
            Check(number, previous);
    }

    [Fact]
    public async Task Concurrent_puts_all_return_their_large_previous_values()
    {
        const int KeyCount = 300;
        using var directory = new TempDirectory();
        await using NodeProcess node = await StartAsync(directory);
        using SingleConnection first = new(node), second = new(node), third = new(node);
        SingleConnection[] connections = [first, second, third];
        using var deadline = new CancellationTokenSource(WaitTimeout);
        await FillAsync(first, KeyCount, deadline.Token);

        await Task.WhenAll(Enumerable.Range(0, KeyCount).Select(async number =>
        {
            var put = new PutRequest { Key = Key(number), PrevKv = true };
            SingleConnection connection = connections[number % connections.Length];
            Check(number, (await CallAsync<PutResponse>(connection, "KV/Put", put, deadline.Token)).PrevKv);
        }));
        await Task.WhenAll(connections.Select(connection => connection.CheckAsync()));
    }

    private static ByteString Key(int number) => ByteString.CopyFromUtf8($"{number:d5}");

    private static void Check(int number, KeyValue previous)
    {
        Assert.Equal((Key(number), 1), (previous.Key, previous.Version));
        Assert.Equal(number, NumberedValue.Check(previous.Value, ValueBytes));
    }

    private static Task<NodeProcess> StartAsync(TempDirectory directory) => NodeProcess.StartAsync(
        NodeProgram.Ours,
        MemberContainer.LimitHeap(new NodeSettings(directory["m1"]) { Extra = ["--unsafe-no-fsync"] }, 512 << 20));

    private static async Task FillAsync(SingleConnection connection, int count, CancellationToken cancellationToken)
    {
        for (int number = 0; number < count; number++)
        {
            var put = new PutRequest { Key = Key(number), Value = NumberedValue.Of(number, ValueBytes) };
            await CallAsync<PutResponse>(connection, "KV/Put", put, cancellationToken);
        }
    }

    private static Task<T> CallAsync<T>(
        SingleConnection connection, string method, IMessage request, CancellationToken cancellationToken)
        where T : IMessage<T>, new() => Refusals.RetryAsync(
            () => connection.CallAsync<T>(method, request, cancellationToken), Refusals.IsBeforeLog, cancellationToken);
}
