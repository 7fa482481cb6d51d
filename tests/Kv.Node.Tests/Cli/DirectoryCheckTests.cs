using System.Text.Json;
using Kv.Files;
using Kv.Testing;

namespace Kv.Node.Tests.Cli;

/// <summary>Damages etcd data directories in various ways and checks that <c>kv-node check</c> reports each problem and
/// its location.</summary>
public sealed class DirectoryCheckTests
{
    [Theory]
    [InlineData("3.4.23-clean")]
    [InlineData("3.5.30-killed")]
    [InlineData("3.6.13-auth")]
    [InlineData("3.7.1-clustersnap-m3")]
    public void Intact_directories_pass_the_check(string name)
    {
        (int exit, JsonElement[] findings) = Check(name);

        Assert.Equal(0, exit);
        Assert.All(findings, finding => Assert.False(finding.GetProperty("damage").GetBoolean()));
    }

    [Theory]
    [InlineData("db-flip-element-pos", "member/snap/db", "")]
    [InlineData("db-flip-page-flags", "member/snap/db", "page ")]
    [InlineData("db-meta-both", "member/snap/db", "")]
    [InlineData("db-meta0", "member/snap/db, page 0", "meta page")]
    [InlineData("db-meta1", "member/snap/db, page 1", "meta page")]
    [InlineData("db-missing", "member/snap/db", "missing")]
    [InlineData("db-truncated", "member/snap/db", "")]
    [InlineData("wal-flip-entry", "member/wal/", "")]
    [InlineData("wal-flip-length", "member/wal/", "")]
    [InlineData("wal-missing", "member/wal", "the WAL is missing")]
    [InlineData("wal-zero-middle-sector", "member/wal/", "")]
    public void Damage_is_reported_with_its_location(string injury, string place, string finding)
    {
        (int exit, JsonElement[] findings) = Check($"3.5.30-damaged-{injury}");

        Assert.Equal(1, exit);
        Assert.Contains(
            findings,
            each => each.GetProperty("damage").GetBoolean()
                && each.GetProperty("place").GetString()!.Contains(place, StringComparison.Ordinal)
                && each.ToString().Contains(finding, StringComparison.Ordinal));
    }

    /// <summary>The WAL has lost its tail, including entries already applied to the page file. etcd starts in this
    /// state.</summary>
    [Fact]
    public void A_page_file_ahead_of_its_log_is_damage()
    {
        using TempDirectory older = Fixture.Unpack("3.5.30-clean");
        using TempDirectory newer = Fixture.Unpack("3.5.30-auth");
        string data = older["m1.etcd"];
        File.Copy(
            Path.Combine(newer["m1.etcd"], "member/snap/db"), Path.Combine(data, "member/snap/db"), overwrite: true);

        (int exit, string output, _) = NodeCommandsTests.Run("check", "--data-dir", data);

        Assert.Equal(1, exit);
        Assert.Contains("but the database file contains entries up to", output);
        Assert.Contains("kv-node snapshot restore", output);
    }

    [Fact]
    public void A_directory_in_use_is_left_alone()
    {
        using TempDirectory directory = Fixture.Unpack("3.5.30-clean");
        string data = directory["m1.etcd"];
        using IFile held = new RealDisk().Open(Path.Combine(data, "member/snap/db"), FileAccessMode.ReadWrite);
        Assert.True(held.TryLock());

        (int exit, _, string error) = NodeCommandsTests.Run("check", "--data-dir", data);

        Assert.Equal(1, exit);
        Assert.Contains("in use by another process", error);
    }

    private static (int Exit, JsonElement[] Findings) Check(string name)
    {
        using TempDirectory directory = Fixture.Unpack(name);
        string data = Directory.GetDirectories(directory.Path, "*.etcd").Single();
        (int exit, string output, string error) = NodeCommandsTests.Run("check", "--data-dir", data, "-w", "json");
        Assert.Matches(exit == 0 ? "^$" : "^A member of three or more voters repairs .* first.$", error);
        return (exit, [.. JsonElement.Parse(output).EnumerateArray()]);
    }
}
