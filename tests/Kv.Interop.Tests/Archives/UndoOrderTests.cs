using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Archives;

/// <summary>A client that watches an undo must not see a key before an older key to which it may refer.</summary>
public sealed class UndoOrderTests : IDisposable
{
    private const int Keys = 300;

    private static readonly ByteString First = ByteString.CopyFromUtf8("/a/");
    private static readonly ByteString End = ByteString.CopyFromUtf8("/a0");

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData(128)]
    [InlineData(2)]
    public async Task An_undo_writes_the_keys_in_the_order_of_their_creation(int operationsMax)
    {
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(_folder["node"]) { Extra = [$"--max-txn-ops={operationsMax}"] });
        (string endpoints, string archive) = ($"--endpoints={node.Url}", $"file://{_folder["archive"]}");
        await using var archiver = new ArchiverProcess([endpoints, $"--to={archive}"]);
        await archiver.UntilAsync(revision: 1);
        using var channel = new ClientChannel($"{node.Url}");
        var kv = new KV.KVClient(channel);
        string[] keys = [.. Enumerable.Range(0, Keys).Select(number => $"/a/{number}")];
        new Random(1).Shuffle(keys);

        // A large value takes longer to arrive, so later writes can overtake it.
        foreach ((int index, string key) in keys.Index())
            await PutAsync(kv, key, bytes: index % 40 == 0 ? 500_000 : 1);
        await kv.DeleteRangeAsync(new() { Key = First, RangeEnd = End });
        long revision = await PutAsync(kv, keys[Keys / 2], bytes: 2);
        await archiver.UntilAsync(revision);

        string[] arguments =
        [
            "archive", "undo", endpoints, $"--from={archive}", "--prefix=/a/", $"--to-revision={Keys + 1}",
            $"--apply={revision}",
        ];
        ProgramRun undo = (await ProgramRun.StartAsync(NodeProgram.Ours.File, arguments)).MustSucceed();

        RangeResponse found = await kv.RangeAsync(new() { Key = First, RangeEnd = End });
        Assert.Equal(keys, found.Kvs.OrderBy(each => each.ModRevision).Select(each => each.Key.ToStringUtf8()));
        Assert.Equal(revision + Keys, found.Header.Revision);
        Assert.Contains($"done: {Keys - 1} create, 1 update", undo.Output, StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();

    private static async Task<long> PutAsync(KV.KVClient kv, string key, int bytes)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[bytes]) };
        return (await kv.PutAsync(put)).Header.Revision;
    }
}
