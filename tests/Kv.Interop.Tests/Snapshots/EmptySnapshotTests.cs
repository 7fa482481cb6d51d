using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Snapshots;

public sealed class EmptySnapshotTests
{
    [Fact]
    public async Task A_snapshot_without_keys_is_restored_with_a_raised_revision()
    {
        using var folder = new TempDirectory();
        string url = $"file://{folder["empty.db"]}";
        await using NodeProcess empty = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["old"]));
        (await NodeProgram.Ours.RunAsync(
            "snapshot", "take", $"--endpoints={empty.Url}", $"--to={url}", "--owner=mine")).MustSucceed();

        (await NodeProgram.Ours.RunAsync(
            "snapshot", "restore", $"--from={url}", $"--data-dir={folder["new"]}", "--bump-revision=1000",
            "--mark-compacted")).MustSucceed();

        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["new"]));
        using var client = new ApiClient(node.Url);
        PutResponse put =
            await client.CallAsync<PutResponse>("KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8("key") });
        Assert.Equal(1002, put.Header.Revision);
    }
}
