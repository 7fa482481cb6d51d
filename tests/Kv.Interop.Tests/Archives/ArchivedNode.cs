using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Archives;

/// <summary>One member with an archiver and a client, for tests of an undo.</summary>
internal sealed class ArchivedNode : IAsyncDisposable
{
    private readonly TempDirectory _folder;
    private readonly NodeProcess _node;
    private readonly ArchiverProcess _archiver;
    private readonly ClientChannel _channel;

    private ArchivedNode(TempDirectory folder, NodeProcess node)
    {
        (_folder, _node, _channel) = (folder, node, new ClientChannel($"{node.Url}"));
        _archiver = new ArchiverProcess([$"--endpoints={node.Url}", $"--to={Archive}"]);
    }

    public KV.KVClient Kv => new(_channel);

    private string Archive => $"file://{_folder["archive"]}";

    public static async Task<ArchivedNode> StartAsync(int operationsMax = 128)
    {
        var folder = new TempDirectory();
        var settings = new NodeSettings(folder["node"]) { Extra = [$"--max-txn-ops={operationsMax}"] };
        var node = new ArchivedNode(folder, await NodeProcess.StartAsync(NodeProgram.Ours, settings));
        await node.UntilArchivedAsync(revision: 1);
        return node;
    }

    public Task UntilArchivedAsync(long revision) => _archiver.UntilAsync(revision);

    public Task<ProgramRun> UndoAsync(params string[] flags) =>
        NodeProgram.Ours.RunAsync(["archive", "undo", $"--endpoints={_node.Url}", $"--from={Archive}", .. flags]);

    /// <returns>The revision of the write.</returns>
    public async Task<long> PutAsync(string key, string value) =>
        (await Kv.PutAsync(new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) }))
        .Header.Revision;

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _archiver.DisposeAsync();
        await _node.DisposeAsync();
        _folder.Dispose();
    }
}
