using System.Text.Json;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>A member with some data, a key pair from the real age-keygen, and kv-node's snapshot commands.</summary>
internal sealed class BackupTool(StoreServer server) : IAsyncDisposable
{
    private NodeProcess? _node;
    private int _restores;

    public TempDirectory Folder { get; } = new();

    /// <summary>No command may fall back to a cloud's metadata address.</summary>
    public Dictionary<string, string> Variables { get; } =
        new(server.Credentials) { ["GCE_METADATA_HOST"] = server.Address };

    public string[] Flags { get; set; } = server.Flags();

    public string Identity => Folder["identity"];

    public string Recipient { get; private set; } = "";

    public string Endpoint => $"{_node!.Url}";

    /// <summary>The data directory of the latest restore.</summary>
    public string Restored => Folder[$"restored{_restores}"];

    public static async Task<BackupTool> StartAsync(StoreServer server, int mebibytes = 1)
    {
        var tool = new BackupTool(server);
        tool._node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(tool.Folder["node"]));
        tool.Recipient = await CreateKeyAsync(tool.Identity);
        for (int number = 0; number < mebibytes; number++)
            await tool.PutAsync($"k{number}", StoreContent.Random(1 << 20, seed: number));
        return tool;
    }

    /// <returns>The public key.</returns>
    public static async Task<string> CreateKeyAsync(string file)
    {
        (await ProgramRun.StartAsync("age-keygen", ["-o", file])).MustSucceed();
        return (await ProgramRun.StartAsync("age-keygen", ["-y", file])).MustSucceed().Output.Trim();
    }

    public static JsonElement Json(ProgramRun run) => JsonElement.Parse(run.MustSucceed().Output);

    public static void MustFail(ProgramRun run, string error) =>
        Assert.True(run.ExitCode == 1 && run.Errors.Contains(error, StringComparison.Ordinal), run.ToString());

    /// <returns>The new revision.</returns>
    public async Task<long> PutAsync(string key, byte[] value)
    {
        using var client = new ApiClient(_node!.Url);
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(value) };
        return (await client.CallAsync<PutResponse>("KV/Put", request)).Header.Revision;
    }

    public Task<ProgramRun> TakeAsync(string url, params string[] flags) =>
        RunAsync(["take", $"--endpoints={Endpoint}", $"--to={url}", "--owner=mine", .. flags]);

    public Task<ProgramRun> DeleteAsync(string url) => RunAsync("delete", $"--at={url}", "--owner=mine");

    public Task<ProgramRun> RestoreAsync(params string[] flags) =>
        RunAsync(["restore", $"--data-dir={Folder[$"restored{++_restores}"]}", .. flags]);

    public async Task<long> RestoredRevisionAsync() =>
        Json(await NodeProgram.Ours.RunAsync("hashkv", $"{Restored}/member/snap/db", "-w", "json"))
            .GetProperty("hashRevision").GetInt64();

    public Task<ProgramRun> RunAsync(params string[] arguments) =>
        ProgramRun.StartAsync(NodeProgram.Ours.File, ["snapshot", .. arguments, .. Flags], environment: Variables);

    public async ValueTask DisposeAsync()
    {
        if (_node is not null)
            await _node.DisposeAsync();
        Folder.Dispose();
    }
}
