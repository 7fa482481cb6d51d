using System.Globalization;
using System.Text.Json;
using Kv.Files;
using Kv.Testing;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests <c>data inspect</c> and <c>data detach</c> on directories that etcd wrote.</summary>
public sealed class DataCommandsTests
{
    [Theory]
    [InlineData("3.4.23-killed", "m1.etcd", 1)]
    [InlineData("3.5.30-cluster-m2", "m2.etcd", 3)]
    [InlineData("3.5.30-damaged-wal-torn-tail", "m1.etcd", 1)]
    [InlineData("3.5.30-damaged-snap-missing-all", "m1.etcd", 1)]
    [InlineData("3.7.1-clustersnap-m3", "m3.etcd", 3)]
    [InlineData("history/promoted-learners", "b", 3)]
    [InlineData("history/restored-by-3.4", "m", 1)]
    public void A_directory_is_inspected_and_detached_once(string archive, string name, int voters)
    {
        using TempDirectory folder = Fixture.Unpack(archive);
        string data = folder[name];
        string[] files = Files(data);

        (int exit, string output, string error) =
            NodeCommandsTests.Run("data", "inspect", "--data-dir", data, "--result-file", folder["result"]);

        Assert.Equal((0, "", output), (exit, error, File.ReadAllText(folder["result"])));
        Assert.Equal(files, Files(data));
        Assert.Contains($"\"voters\":{voters},\"isLearner\":false,\"peerUrls\":[\"http", output);

        // These are etcd's IDs for its default flags.
        Assert.Equal(
            (0, "", $"detached {data}: it is now member 8e9e05c52164694d of cluster cdf818194e3a8c32\n"), Detach(data));
        Assert.Equal((0, "", ""), NodeCommandsTests.Run("check", "--data-dir", data));
        string after = Inspect(data).Output;
        Assert.StartsWith("{\"clusterId\":\"cdf818194e3a8c32\",\"memberId\":\"8e9e05c52164694d\",\"term\":", after);
        Assert.EndsWith(
            "\"voters\":1,\"isLearner\":false,\"peerUrls\":[\"http://localhost:2380\"],\"raisesRevision\":true}\n",
            after);
        Assert.Equal(IndexOf(output) + 1, IndexOf(after));

        files = Files(data);
        Assert.StartsWith($"Error: {data} already belongs to cluster cdf818194e3a8c32", Detach(data).Error);
        Assert.Equal(files, Files(data));
    }

    [Theory]
    [InlineData("db-flip-page-flags", "page")]
    [InlineData("db-meta-both", "db")]
    [InlineData("db-missing", "the database file is missing")]
    [InlineData("wal-flip-entry", "checksum mismatch")]
    [InlineData("wal-missing", "the WAL is missing")]
    public void Damage_is_reported_and_left_alone(string damage, string cause)
    {
        using TempDirectory folder = Fixture.Unpack($"3.5.30-damaged-{damage}");
        string data = folder["m1.etcd"];
        string[] files = Files(data);

        (int exit, string output, _) = Inspect(data);

        Assert.Equal(0, exit);
        using var report = JsonDocument.Parse(output);
        string found = report.RootElement.GetProperty("damaged").GetString()!;
        Assert.Contains(cause, found);
        Assert.Equal((1, "", $"Error: {found}\n"), Detach(data));
        Assert.Equal(files, Files(data));
    }

    [Fact]
    public void A_directory_without_data_is_empty_and_cannot_be_detached()
    {
        using var folder = new TempDirectory();
        Directory.CreateDirectory(folder["volume/lost+found"]);
        foreach (string data in (string[])[folder["missing"], folder["volume"]])
        {
            Assert.Equal((0, "{\"empty\":true,\"raisesRevision\":true}\n", ""), Inspect(data));
            Assert.Equal((1, "", $"Error: {data} has no data to detach; check --data-dir\n"), Detach(data));
        }
    }

    [Fact]
    public void A_path_that_cannot_be_read_is_not_reported_as_empty()
    {
        using var folder = new TempDirectory();
        File.WriteAllText(folder["member"], "not a folder");
        foreach (string data in (string[])[folder["member"], folder["member/below"], folder.Path])
            Assert.Equal((1, ""), (Inspect(data).Exit, Inspect(data).Output));
    }

    [Fact]
    public void A_directory_in_use_is_refused()
    {
        using TempDirectory folder = Fixture.Unpack("3.5.30-clean");
        using IFile database = new RealDisk().Open(folder["m1.etcd/member/snap/db"], FileAccessMode.ReadWrite);
        Assert.True(database.TryLock());

        var refusal = (1, "", $"Error: {database.Path} is in use by another process\n");
        Assert.Equal(refusal, Inspect(folder["m1.etcd"]));
        Assert.Equal(refusal, Detach(folder["m1.etcd"]));
    }

    private static long IndexOf(string report)
    {
        using var json = JsonDocument.Parse(report);
        return json.RootElement.GetProperty("index").GetInt64();
    }

    private static string[] Files(string directory) =>
    [
        .. Directory.EnumerateFileSystemEntries(directory, "*", SearchOption.AllDirectories)
            .Select(path => string.Create(CultureInfo.InvariantCulture, $"{path} {File.GetLastWriteTimeUtc(path):O}"))
            .Order(StringComparer.Ordinal),
    ];

    private static (int Exit, string Output, string Error) Inspect(string data) =>
        NodeCommandsTests.Run("data", "inspect", "--data-dir", data);

    private static (int Exit, string Output, string Error) Detach(string data) => NodeCommandsTests.Run(
        "data", "detach", $"--data-dir={data}", "--name=copy", "--initial-advertise-peer-urls=http://localhost:2380",
        "--initial-cluster-token=etcd-cluster");
}
