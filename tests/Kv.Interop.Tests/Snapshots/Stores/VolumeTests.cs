using System.Diagnostics;
using Kv.Backup;
using Kv.Interop.Tests.Processes;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

public sealed class VolumeTests(VolumeServer server) : StoreTests<VolumeServer>(server)
{
    [Theory]
    [InlineData("size=2m", "No space left on device")]
    [InlineData("ro", "read-only file system")]
    public async Task A_full_or_failing_volume_is_named_and_keeps_no_file(string options, string cause)
    {
        await using BackupTool tool = await StartAsync(Server, mebibytes: 4);
        const string Script = """
            mount -t tmpfs -o "$1" none "$2" || exit 2
            "$3" snapshot take --endpoints "$4" --to "file://$2/demo/one.db" --owner mine
            status=$?
            find "$2" -type f
            exit $status
            """;
        string volume = Directory.CreateDirectory(tool.Folder["volume"]).FullName;

        ProgramRun run = await ProgramRun.StartAsync(
            "unshare", ["-rm", "bash", "-c", Script, "take", options, volume, NodeProgram.Ours.File, tool.Endpoint]);

        MustFail(run, cause);
        Assert.Empty(run.Output);
    }

    [Fact]
    public async Task A_process_that_is_killed_on_a_slow_volume_leaves_no_backup_and_the_next_one_succeeds()
    {
        await using BackupTool tool = await StartAsync(Server, mebibytes: 4);
        var partial = new FileInfo($"/{Folder}.one.db.partial");
        string url = Server.UrlOf(Key);
        using (Process taking = Process.Start(new ProcessStartInfo(
            NodeProgram.Ours.File, ["snapshot", "take", $"--endpoints={tool.Endpoint}", $"--to={url}", "--owner=mine"])
        {
            Environment = { ["LD_PRELOAD"] = await SlowWritesAsync(tool, seconds: 600) },
        })!)
        {
            using var deadline = new CancellationTokenSource(ProgramRun.TimeMax);
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (partial is not { Exists: true, Length: >= 1 << 20 } && !deadline.IsCancellationRequested)
            {
                await timer.WaitForNextTickAsync();
                partial.Refresh();
            }

            taking.Kill();
            await taking.WaitForExitAsync();
        }

        Assert.InRange(partial.Length, 1 << 20, 2 << 20);
        Assert.Empty((await tool.RunAsync("list", $"--in={Server.UrlOf(Folder)}")).MustSucceed().Output);
        MustFail(await tool.RestoreAsync($"--from={url}"), "no such object");

        tool.Variables["LD_PRELOAD"] = await SlowWritesAsync(tool, seconds: 2);
        (await tool.TakeAsync(url)).MustSucceed();
        tool.Variables.Remove("LD_PRELOAD");
        (await tool.RestoreAsync($"--from={url}")).MustSucceed();
        Assert.Equal(5, await tool.RestoredRevisionAsync());
        Assert.False(File.Exists(partial.FullName));
    }

    [Fact]
    public async Task A_name_that_promises_encryption_needs_a_recipient()
    {
        await using BackupTool tool = await StartAsync(Server);

        MustFail(await tool.TakeAsync(Server.UrlOf(Key + ".age")), "needs --recipient");
    }

    [Fact]
    public async Task A_slow_writer_keeps_a_second_one_out()
    {
        using IObjectStore store = Server.Open();

        Assert.True(await store.CreateAsync(Key, [1], async () => Assert.Contains(
            "being used by another process",
            (await Assert.ThrowsAsync<IOException>(() => store.CreateAsync(Key, [2]))).Message,
            StringComparison.Ordinal)));

        Assert.Equal([1], await store.ReadAsync(Key));
    }

    [Fact]
    public async Task A_writer_neither_publishes_nor_deletes_a_draft_that_has_replaced_its_own()
    {
        using IObjectStore store = Server.Open();
        string draft = $"/{Folder}.one.db.partial";

        await Assert.ThrowsAsync<IOException>(() => store.CreateAsync(Key, [1], () =>
        {
            File.Delete(draft);
            return File.WriteAllTextAsync(draft, "unfinished");
        }));

        Assert.Null(await store.ReadAsync(Key));
        Assert.Equal("unfinished", await File.ReadAllTextAsync(draft));
    }

    /// <summary>A library that delays every write to a file, and the one after the first mebibyte much longer.
    /// </summary>
    private static async Task<string> SlowWritesAsync(BackupTool tool, int seconds)
    {
        const string Source = """
            #define _GNU_SOURCE
            #include <sys/syscall.h>
            #include <unistd.h>
            ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
                static int has_stalled;
                if (offset >= 1 << 20 && !has_stalled++) sleep(SECONDS);
                usleep(20000);
                return syscall(SYS_pwrite64, file, bytes, count, offset);
            }
            """;
        string library = tool.Folder[$"slow{seconds}.so"];
        string[] flags = ["-shared", "-fPIC", $"-DSECONDS={seconds}", "-o", library, "-x", "c", "-"];
        (await ProgramRun.StartAsync("gcc", flags, Source)).MustSucceed();
        return library;
    }
}
