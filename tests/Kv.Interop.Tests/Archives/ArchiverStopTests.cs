using System.Text.Json;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Snapshots.Stores;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Archives;

/// <summary>Stops an archiver during an upload.</summary>
public sealed class ArchiverStopTests(MinioServer server) : IClassFixture<MinioServer>
{
    private readonly string _url = server.UrlOf(server.NewFolder());

    [Fact]
    public async Task The_aborted_upload_is_repeated_even_if_the_bucket_is_slow()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);

        (int code, string output) = await StopWhileUploadingRevision3Async(tool, TimeSpan.FromSeconds(3));

        Assert.True(code == 0, output);
        Assert.Equal(3, await RestoreAsync(tool));
    }

    [Fact]
    public async Task A_last_write_that_hangs_is_reported_and_left_to_the_next_archiver()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);

        (int code, string output) = await StopWhileUploadingRevision3Async(tool, Timeout.InfiniteTimeSpan);

        Assert.True(code == 1, output);
        Assert.Contains($"{_url} may lack the writes after revision 2", output, StringComparison.Ordinal);
        Assert.Equal(2, await RestoreAsync(tool));
        await using ArchiverProcess next = Start(tool, service: null);
        Assert.Equal(1, (int?)(await next.UntilAsync(revision: 3))["timeline"]);
        Assert.Equal(3, await RestoreAsync(tool));
    }

    [Fact]
    public async Task A_base_whose_upload_hangs_does_not_delay_the_stop()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server, mebibytes: 9);
        await using StoreProxy proxy = await StoreProxy.StartAsync(server.Address, seed: 1);
        await using ArchiverProcess archiver = Start(tool, proxy.Url, "--base-interval=1s");
        await archiver.UntilAsync(revision: 10);
        Task held = HoldAsync(proxy, request => request.Query.ContainsKey("uploadId"), Timeout.InfiniteTimeSpan);
        await tool.PutAsync("last", [1]);
        await held;

        await archiver.MustStopCleanlyAsync();
    }

    [Fact]
    public async Task A_bucket_that_hangs_is_no_error_if_it_has_every_write()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);
        await using StoreProxy proxy = await StoreProxy.StartAsync(server.Address, seed: 1);
        await using ArchiverProcess archiver = Start(tool, proxy.Url);
        await archiver.UntilAsync(revision: 2);
        await archiver.UntilAsync(await tool.PutAsync("last", [1]));
        await HoldAsync(proxy, request => request.Method == "PUT", Timeout.InfiniteTimeSpan);

        await archiver.MustStopCleanlyAsync();
    }

    [Fact]
    public async Task An_archiver_that_never_reached_its_bucket_fails_with_the_cause()
    {
        await using BackupTool tool = await BackupTool.StartAsync(server);
        tool.Variables["AWS_SECRET_ACCESS_KEY"] = "wrong";
        await using ArchiverProcess archiver = Start(tool, service: null);
        await archiver.UntilAsync(status => $"{status["problem"]}".Contains("signature", StringComparison.Ordinal));

        Assert.Equal(1, await archiver.StopAsync());
        Assert.Matches($"nothing was archived in {_url}: .*signature", archiver.Output);
        Assert.All(archiver.Output.Trim().Split('\n'), line => Assert.Matches(@"^[-0-9]{10} [:0-9]{8}Z \D", line));
    }

    /// <summary>Leaves the next matching request unanswered, and completes when it arrives.</summary>
    /// <param name="laterDelay">How long each later matching request takes.</param>
    private static Task HoldAsync(StoreProxy proxy, Predicate<HttpRequest> matches, TimeSpan laterDelay)
    {
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.OnRequest = request => matches(request)
            ? Task.Delay(
                held.TrySetResult() ? Timeout.InfiniteTimeSpan : laterDelay, request.HttpContext.RequestAborted)
            : Task.CompletedTask;
        return held.Task.WaitAsync(TimeSpan.FromMinutes(1));
    }

    private ArchiverProcess Start(BackupTool tool, string? service, params string[] flags) => new(
        [$"--endpoints={tool.Endpoint}", $"--to={_url}", .. server.Flags(service: service), .. flags], tool.Variables);

    private async Task<(int Code, string Output)> StopWhileUploadingRevision3Async(
        BackupTool tool, TimeSpan repeatDelay)
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(server.Address, seed: 1);
        await using ArchiverProcess archiver = Start(tool, proxy.Url);
        await archiver.UntilAsync(revision: 2);
        byte[] value = StoreContent.Random(100_000);
        Task held = HoldAsync(proxy, request => request.ContentLength > value.Length, repeatDelay);
        Assert.Equal(3, await tool.PutAsync("last", value));
        await held;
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
