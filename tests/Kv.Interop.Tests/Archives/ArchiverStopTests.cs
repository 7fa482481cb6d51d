using System.Text.Json;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Snapshots.Stores;

namespace Kv.Interop.Tests.Archives;

/// <summary>Stops an archiver during an upload. The tests run alone, because its last write has a short timeout.
/// </summary>
[Collection(MeasuredCollection.Name)]
public sealed class ArchiverStopTests(MinioServer server) : IClassFixture<MinioServer>
{
    private readonly string _url = server.UrlOf(server.NewFolder());

    [Fact]
    public async Task The_aborted_upload_is_repeated()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);

        (int code, string output) = await StopWhileUploadingRevision3Async(tool, keepsHanging: false);

        Assert.True(code == 0, output);
        Assert.Equal(3, await RestoreAsync(tool));
    }

    [Fact]
    public async Task A_last_write_that_hangs_is_reported_and_left_to_the_next_archiver()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);

        (int code, string output) = await StopWhileUploadingRevision3Async(tool, keepsHanging: true);

        Assert.True(code == 1, output);
        Assert.Contains($"{_url} may lack the writes after revision 2", output, StringComparison.Ordinal);
        Assert.Equal(2, await RestoreAsync(tool));
        await using ArchiverProcess next = Start(tool, service: null);
        Assert.Equal(1, (int?)(await next.UntilAsync(revision: 3))["timeline"]);
        Assert.Equal(3, await RestoreAsync(tool));
    }

    private ArchiverProcess Start(BackupTool tool, string? service) =>
        new([$"--endpoints={tool.Endpoint}", $"--to={_url}", .. server.Flags(service: service)], tool.Variables);

    private async Task<(int Code, string Output)> StopWhileUploadingRevision3Async(BackupTool tool, bool keepsHanging)
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(server.Address, seed: 1);
        await using ArchiverProcess archiver = Start(tool, proxy.Url);
        await archiver.UntilAsync(revision: 2);
        byte[] value = StoreContent.Random(100_000);
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.OnRequest = request => request.ContentLength > value.Length && (held.TrySetResult() || keepsHanging)
            ? new TaskCompletionSource().Task.WaitAsync(request.HttpContext.RequestAborted)
            : Task.CompletedTask;

        Assert.Equal(3, await tool.PutAsync("last", value));
        await held.Task.WaitAsync(TimeSpan.FromMinutes(1));
        return (await archiver.StopAsync(), archiver.Output);
    }

    private async Task<long> RestoreAsync(BackupTool tool)
    {
        JsonElement restored = BackupTool.Json(await ProgramRun.StartAsync(
            NodeProgram.Ours.File,
            ["archive", "restore", "--dry-run", $"--from={_url}", .. tool.Flags],
            environment: tool.Variables));
        return restored.GetProperty("revision").GetInt64();
    }
}
