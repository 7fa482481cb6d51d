using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using static System.StringComparison;

namespace Kv.Interop.Tests.Archives;

/// <summary>The test writes the keys as two API servers would.</summary>
public sealed class NamespaceUndoCommandTests
{
    private const string Alive = """{"metadata":{"uid":"1"}}""";
    private const string Deleting = """{"metadata":{"uid":"1","deletionTimestamp":"2027-01-01T00:00:00Z"}}""";

    [Theory]
    [InlineData(128)]
    [InlineData(3)]
    public async Task The_command_finds_the_control_plane_and_the_start_of_the_deletion(int operationsMax)
    {
        await using ArchivedNode node = await ArchivedNode.StartAsync(operationsMax);
        KV.KVClient kv = node.Kv;
        Assert.Contains("holds the keys of no Kubernetes API server", (await UndoAsync()).Errors, Ordinal);
        foreach (string space in new[] { "kube-system", "default", "shop" })
        {
            await node.PutAsync($"/a/namespaces/{space}", Alive);
            await node.PutAsync($"/b/c/namespaces/{space}", Alive);
        }

        for (int number = 0; number < 100; number++)
            await node.PutAsync($"/b/c/secrets/shop/s{number}", "{}");
        await node.PutAsync("/b/c/namespaces/shop", Deleting);
        await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/secrets/"), RangeEnd = Bytes("/b/c/secrets0") });
        await node.UntilArchivedAsync(await node.PutAsync("/b/c/namespaces/shop", $"{Deleting} "));

        Assert.Contains("name yours with --prefix: /a/, /b/c/", (await UndoAsync()).Errors, Ordinal);
        Assert.Contains("has no deletion", (await UndoAsync("--prefix=/a")).Errors, Ordinal);
        Assert.Contains("is still being deleted", (await UndoAsync("--prefix=/b/c")).Errors, Ordinal);

        long revision = (await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/namespaces/shop") })).Header.Revision;
        await node.UntilArchivedAsync(revision);
        ProgramRun undo = (await UndoAsync("--prefix=/b/c/", $"--apply={revision}")).MustSucceed();

        Assert.EndsWith("  namespaces  1 create\n  secrets     100 create\n# done: 101 create\n", undo.Output, Ordinal);
        RangeResponse found =
            await kv.RangeAsync(new() { Key = Bytes("/b/c/namespaces/shop"), RangeEnd = Bytes("/c") });
        Assert.Equal((101, Alive), (found.Kvs.Count, found.Kvs[0].Value.ToStringUtf8()));
        Assert.Contains("101 present", (await UndoAsync("--prefix=/b/c", $"--apply={revision}")).Output, Ordinal);

        // At the last deletion only /b/c has the namespace, but the user of /a may be the one who asks.
        await node.PutAsync("/a/namespaces/shop", Deleting);
        await kv.DeleteRangeAsync(new() { Key = Bytes("/a/namespaces/shop") });
        revision = (await kv.DeleteRangeAsync(new() { Key = Bytes("/b/c/namespaces/shop") })).Header.Revision;
        await node.UntilArchivedAsync(revision);
        Assert.Contains("name yours with --prefix", (await UndoAsync()).Errors, Ordinal);
        Assert.Contains("time before, name the revision 107", (await UndoAsync("--prefix=/b/c")).Output, Ordinal);

        Task<ProgramRun> UndoAsync(params string[] flags) => node.UndoAsync(["--kubernetes-namespace=shop", .. flags]);
    }

    [Fact]
    public async Task An_undo_for_a_prefix_tells_objects_from_other_keys_and_ignores_a_renewed_lease()
    {
        await using ArchivedNode node = await ArchivedNode.StartAsync();
        await node.PutAsync("/a/namespaces/kube-system", Alive);
        long moment = await node.PutAsync("/a/namespaces/default", Alive);
        foreach (string key in new[] { "secrets/default/s", "persistentvolumeclaims/default/c", "leases/default/l" })
            await node.PutAsync($"/a/{key}", Alive);
        long revision = await node.PutAsync("/b/leases/default/l", Alive);
        await node.UntilArchivedAsync(await node.PutAsync("/a/leases/default/l", $"{Alive} "));

        ProgramRun undo =
            await node.UndoAsync("--prefix=/", "--delete-new", $"--to-revision={moment}", $"--apply={revision}");

        Assert.Matches(
            """
            delete "/b/leases/default/l"
            delete "/a/secrets/default/s"
            withheld "/a/persistentvolumeclaims/default/c": it is new, .*
            # done: 2 delete, 1 left, 1 withheld
            """,
            undo.MustSucceed().Output);
        Assert.Equal(4, (await node.Kv.RangeAsync(new() { Key = Bytes("/"), RangeEnd = Bytes("0") })).Count);
    }

    [Fact]
    public async Task The_prefix_of_an_API_server_needs_no_slash_to_leave_out_a_longer_one()
    {
        await using ArchivedNode node = await ArchivedNode.StartAsync();
        await node.PutAsync("/a/namespaces/kube-system", Alive);
        long moment = await node.PutAsync("/a/namespaces/default", Alive);
        await node.PutAsync("/a/secrets/default/s", Alive);
        await node.UntilArchivedAsync(await node.PutAsync("/ab/secrets/default/s", Alive));

        ProgramRun undo = await node.UndoAsync("--prefix=/a", "--delete-new", $"--to-revision={moment}");

        Assert.Contains("\ndelete \"/a/secrets/default/s\"\n# 1 delete.", undo.MustSucceed().Output, Ordinal);
        Assert.Contains("No key has", (await node.UndoAsync("--prefix=a", $"--to-revision={moment}")).Output, Ordinal);
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
