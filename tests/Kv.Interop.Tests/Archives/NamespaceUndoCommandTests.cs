using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Interop.Tests.Archives;

/// <summary>The test writes the keys as two API servers would.</summary>
public sealed class NamespaceUndoCommandTests : IDisposable
{
    private const string Alive = """{"metadata":{"uid":"1"}}""";
    private const string Deleting = """{"metadata":{"uid":"1","deletionTimestamp":"2027-01-01T00:00:00Z"}}""";

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData(128)]
    [InlineData(3)]
    public async Task The_command_finds_the_control_plane_and_the_start_of_the_deletion(int operationsMax)
    {
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(_folder["node"]) { Extra = [$"--max-txn-ops={operationsMax}"] });
        (string endpoints, string archive) = ($"--endpoints={node.Url}", $"file://{_folder["archive"]}");
        await using var archiver = new ArchiverProcess([endpoints, $"--to={archive}"]);
        await archiver.UntilAsync(revision: 1);
        using var channel = new ClientChannel($"{node.Url}");
        var kv = new KV.KVClient(channel);
        Assert.Contains("holds the keys of no Kubernetes API server", (await UndoAsync()).Errors, Ordinal);
        foreach (string space in new[] { "kube-system", "default", "shop" })
        {
            await PutAsync($"/a/namespaces/{space}", Alive);
            await PutAsync($"/b/c/namespaces/{space}", Alive);
        }

        for (int number = 0; number < 100; number++)
            await PutAsync($"/b/c/secrets/shop/s{number}", "{}");
        await PutAsync("/b/c/namespaces/shop", Deleting);
        await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/secrets/"), RangeEnd = Bytes("/b/c/secrets0") });
        await archiver.UntilAsync(await PutAsync("/b/c/namespaces/shop", $"{Deleting} "));

        Assert.Contains("name yours with --prefix: /a/, /b/c/", (await UndoAsync()).Errors, Ordinal);
        Assert.Contains("has no deletion", (await UndoAsync("--prefix=/a")).Errors, Ordinal);
        Assert.Contains("is still being deleted", (await UndoAsync("--prefix=/b/c")).Errors, Ordinal);

        long revision = (await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/namespaces/shop") })).Header.Revision;
        await archiver.UntilAsync(revision);
        ProgramRun undo = (await UndoAsync("--prefix=/b/c/", $"--apply={revision}")).MustSucceed();

        Assert.EndsWith("  namespaces  1 create\n  secrets     100 create\n# done: 101 create\n", undo.Output, Ordinal);
        RangeResponse found =
            await kv.RangeAsync(new() { Key = Bytes("/b/c/namespaces/shop"), RangeEnd = Bytes("/c") });
        Assert.Equal((101, Alive), (found.Kvs.Count, found.Kvs[0].Value.ToStringUtf8()));
        Assert.Contains("101 present", (await UndoAsync("--prefix=/b/c", $"--apply={revision}")).Output, Ordinal);

        // At the last deletion only /b/c has the namespace, but the user of /a may be the one who asks.
        await PutAsync("/a/namespaces/shop", Deleting);
        await kv.DeleteRangeAsync(new() { Key = Bytes("/a/namespaces/shop") });
        revision = (await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/namespaces/shop") })).Header.Revision;
        await archiver.UntilAsync(revision);
        Assert.Contains("name yours with --prefix", (await UndoAsync()).Errors, Ordinal);
        Assert.Contains("time before, name the revision 107", (await UndoAsync("--prefix=/b/c")).Output, Ordinal);

        Task<ProgramRun> UndoAsync(params string[] flags) => NodeProgram.Ours.RunAsync(
            ["archive", "undo", endpoints, $"--from={archive}", "--kubernetes-namespace=shop", .. flags]);
        async Task<long> PutAsync(string key, string value) =>
            (await kv.PutAsync(new() { Key = Bytes(key), Value = Bytes(value) })).Header.Revision;
    }

    public void Dispose() => _folder.Dispose();

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
