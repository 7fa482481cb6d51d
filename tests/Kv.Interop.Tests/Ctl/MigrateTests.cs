using Kv.Files;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using Kv.Tools.Commands;
using Kv.Tools.DataFiles;

namespace Kv.Interop.Tests.Ctl;

public sealed class MigrateTests
{
    [Theory]
    [InlineData("3.5.30-clean", "3.5", 0, "storage version up-to-date", "")]
    [InlineData("3.5.30-clean", "3.7", 0, "updated storage version", "3.7.0")]
    [InlineData("3.6.13-clean", "3.7", 0, "updated storage version", "3.7.0")]
    [InlineData("3.7.1-clean", "3.8", 1, "version \"3.8.0\" is not supported", "3.7.0")]
    [InlineData("3.7.1-clean", "3.8 --force", 0, "forcefully set storage version", "3.8.0")]
    [InlineData("3.7.1-clean", "3.4", 128, "not supported. Minimal", "3.7.0")]
    [InlineData("3.7.1-clean", "3.6.0", 128, "wrong target version format", "3.7.0")]
    [InlineData("3.7.1-clean", "3.a", 128, "failed to parse target version", "3.7.0")]
    [InlineData("3.4.23-clean", "3.6", 1, "missing term information", "")]
    [InlineData("3.7.1-clean", "3.6", 0, "updated storage version", "3.6.0")]
    [InlineData("3.7.1-nospace", "3.6", 1, "WAL contains newer entries", "3.7.0")]
    [InlineData("3.7.1-nospace", "3.5 --force", 0, "forcefully cleared storage version", "")]
    public void The_storage_version_changes_only_if_the_target_is_valid(
        string fixture, string target, int exitCode, string message, string stored)
    {
        using TempDirectory folder = Fixture.Unpack(fixture);
        Assert.Equal(stored, Migrate(folder["m1.etcd"], target, exitCode, message));
    }

    [Fact]
    public async Task Etcd_starts_on_its_data_after_a_migration_up_and_down()
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["m1"]);
        await WriteAsync(NodeProgram.Etcd35, settings);
        Assert.Equal("3.6.0", Migrate(folder["m1"], "3.6", 0, "updated"));
        Assert.Equal("", Migrate(folder["m1"], "3.5", 0, "updated"));
        Assert.Equal("OK\na\n1\n", await WriteAsync(NodeProgram.Etcd35, settings));
    }

    private static async Task<string> WriteAsync(NodeProgram program, NodeSettings settings)
    {
        await using NodeProcess node = await NodeProcess.StartAsync(program, settings);
        string output = await CtlRun.AskAsync(node.Endpoint, "put a 1 --prev-kv");
        await node.StopAsync();
        return output;
    }

    /// <summary>Returns the storage version afterwards.</summary>
    private static string Migrate(string directory, string target, int exitCode, string message)
    {
        using var output = new StringWriter();
        int code = new NodeCommands(new RealDisk(), output, output)
            .Run(["migrate", "--data-dir", directory, "--target-version", .. target.Split(' ')]);
        Assert.Contains(message, output.ToString());
        Assert.Equal(exitCode, code);
        return SnapshotStatus.Read(new RealDisk(), Path.Combine(directory, "member/snap/db")).Version;
    }
}
