using Kv.Testing;

namespace Kv.Node.Tests.Cli;

/// <summary>etcdutl accepts the command lines that etcd's etcdutl accepts.</summary>
public sealed class ArgumentOrderTests
{
    private const string Snapshot = "3.5.30-snapshot.db";

    [Theory]
    [InlineData("--data-dir DIR snapshot restore FILE")]
    [InlineData("snapshot --data-dir=DIR restore FILE")]
    [InlineData("snapshot restore FILE --data-dir other --data-dir DIR")]
    [InlineData("snapshot restore --wal-dir= FILE --data-dir DIR")]
    [InlineData("snapshot restore --skip-hash-check=1 FILE --data-dir DIR --mark-compacted=F")]
    [InlineData("snapshot restore --skip-hash-check FILE --data-dir DIR")]
    [InlineData("snap res --data-dir DIR --bump-revision 0x10 --mark-compacted -- FILE")]
    [InlineData("snapshot restore FILE --initial-cluster-token --name --data-dir DIR")]
    [InlineData("snapshot restore FILE --initial-cluster-token @a:b=c --data-dir DIR -wjson")]
    public void A_snapshot_is_restored_with_any_spelling(string line)
    {
        using TempDirectory folder = Fixture.Decompress(Snapshot);
        string[] words =
            [.. line.Split(' ').Select(word => word.Replace("DIR", folder["new"]).Replace("FILE", folder[Snapshot]))];

        Assert.Equal((0, "", $"restored {folder[Snapshot]} into {folder["new"]}\n"), NodeCommandsTests.Run(words));
    }

    [Fact]
    public void An_at_sign_is_part_of_a_file_name()
    {
        using TempDirectory folder = Fixture.Decompress(Snapshot);

        Assert.Equal(
            (1, "", $"Error: stat @{folder[Snapshot]}: no such file or directory\n"),
            NodeCommandsTests.Run("snap", "stat", $"@{folder[Snapshot]}"));
    }

    [Theory]
    [InlineData("", "\"etcdutl\" needs a command: snapshot, hashkv")]
    [InlineData("snapshot -w json", "\"etcdutl snapshot\" needs a command: status, restore")]
    [InlineData("snapshot save file", "unknown command \"save\" for \"etcdutl snapshot\"")]
    [InlineData("backup --data-dir old", "unknown command \"backup\"")]
    [InlineData("snapshot status --hex", "unknown flag: --hex")]
    [InlineData("snapshot restore file --skip-hash-check=yes", "invalid argument \"yes\"")]
    [InlineData("snapshot restore file --data-dir", "flag needs an argument: --data-dir")]
    public void A_command_that_did_nothing_fails(string line, string message)
    {
        (int exit, string output, string error) =
            NodeCommandsTests.Run(line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        Assert.Equal((1, ""), (exit, output));
        Assert.StartsWith($"Error: {message}", error);
    }

    [Theory]
    [InlineData("help", "hashkv")]
    [InlineData("help snapshot restore", "--skip-hash-check")]
    [InlineData("data detach -h", "--initial-cluster-token")]
    [InlineData("--version", ".")]
    public void Help_that_was_asked_for_succeeds(string line, string text)
    {
        (int exit, string output, string error) = NodeCommandsTests.Run(line.Split(' '));

        Assert.Equal((0, ""), (exit, error));
        Assert.Contains(text, output);
    }
}
