using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Archives;

/// <summary>A client that watches an undo must not see a key before an older key to which it may refer.</summary>
public sealed class UndoOrderTests
{
    private const int Keys = 300;

    private static readonly ByteString First = ByteString.CopyFromUtf8("/a/");
    private static readonly ByteString End = ByteString.CopyFromUtf8("/a0");

    [Theory]
    [InlineData(128)]
    [InlineData(2)]
    public async Task An_undo_writes_the_keys_in_the_order_of_their_creation(int operationsMax)
    {
        await using ArchivedNode node = await ArchivedNode.StartAsync(operationsMax);
        KV.KVClient kv = node.Kv;
        string[] keys = [.. Enumerable.Range(0, Keys).Select(number => $"/a/{number}")];
        new Random(1).Shuffle(keys);

        // A large value takes longer to arrive, so later writes can overtake it.
        foreach ((int index, string key) in keys.Index())
            await node.PutAsync(key, new string('x', index % 40 == 0 ? 500_000 : 1));
        await kv.DeleteRangeAsync(new() { Key = First, RangeEnd = End });
        long revision = await node.PutAsync(keys[Keys / 2], "new");
        await node.UntilArchivedAsync(revision);

        ProgramRun undo =
            (await node.UndoAsync("--prefix=/a/", $"--to-revision={Keys + 1}", $"--apply={revision}")).MustSucceed();

        RangeResponse found = await kv.RangeAsync(new() { Key = First, RangeEnd = End });
        Assert.Equal(keys, found.Kvs.OrderBy(each => each.ModRevision).Select(each => each.Key.ToStringUtf8()));
        Assert.Equal(revision + Keys, found.Header.Revision);
        Assert.Contains($"done: {Keys - 1} create, 1 update", undo.Output, StringComparison.Ordinal);
    }
}
