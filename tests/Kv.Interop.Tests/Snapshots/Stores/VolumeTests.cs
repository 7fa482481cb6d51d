using Kv.Interop.Tests.Processes;
using Kv.Snapshots;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

public sealed class VolumeTests(VolumeServer server) : StoreTests<VolumeServer>(server)
{
    [Theory]
    [InlineData("size=2m", "No space left on device")]
    [InlineData("ro", "Read-only file system")]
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
    public async Task A_slow_writer_keeps_a_second_one_out()
    {
        using IObjectStore store = Server.Open();

        Assert.True(await store.CreateAsync(Key, [1], async () => Assert.Contains(
            "being used by another process",
            (await Assert.ThrowsAsync<IOException>(() => store.CreateAsync(Key, [2]))).Message,
            StringComparison.Ordinal)));

        Assert.Equal([1], await store.ReadAsync(Key));
    }
}
