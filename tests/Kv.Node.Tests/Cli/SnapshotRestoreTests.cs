using System.Text;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;
using Mvccpb;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests restoring snapshots written by real etcd servers.</summary>
public sealed class SnapshotRestoreTests
{
    [Theory]
    [InlineData("3.4.23")]
    [InlineData("3.5.30")]
    [InlineData("3.6.13")]
    [InlineData("3.7.1")]
    public void A_restored_directory_is_sound_and_has_the_same_keys(string version)
    {
        using TempDirectory directory = Fixture.Decompress($"{version}-snapshot.db");
        string file = directory[$"{version}-snapshot.db"];
        string data = directory["data"];

        (int exit, string output, string error) =
            NodeCommandsTests.Run("snapshot", "restore", file, "--data-dir", data);

        Assert.Equal((0, "", $"restored {file} into {data}\n"), (exit, output, error));
        Assert.Equal((0, "", ""), NodeCommandsTests.Run("check", "--data-dir", data));
        Assert.Equal(
            NodeCommandsTests.Run("hashkv", file).Output,
            NodeCommandsTests.Run("hashkv", Path.Combine(data, "member/snap/db")).Output);
    }

    /// <summary>The IDs must equal those that etcd computes for the same settings.</summary>
    [Fact]
    public void Members_are_those_of_the_new_cluster_and_no_others()
    {
        using TempDirectory directory = Fixture.Decompress("3.5.30-snapshot.db");
        string data = directory["data"];
        NodeCommandsTests.Run("snapshot", "restore", directory["3.5.30-snapshot.db"], "--data-dir", data);

        LogSummary log = LogReader.Summarize(new RealDisk(), Path.Combine(data, "member/wal"));
        Assert.Equal(new LogMetadata(0x8e9e05c52164694d, 0xcdf818194e3a8c32), log.Metadata);
        Assert.Equal(new LogState(Term: 1, Vote: 0x8e9e05c52164694d, Commit: 1), log.State);
        Assert.Equal([0UL, 1UL], log.Snapshots.Select(snapshot => snapshot.Index));
        Assert.Equal([0x8e9e05c52164694d], log.Snapshots[1].ConfState!.Voters);
        Assert.True(File.Exists(Path.Combine(data, "member/snap/0000000000000001-0000000000000001.snap")));

        using PageFile pages = OpenPages(data);
        using ReadTransaction read = pages.BeginRead();
        Assert.Equal(
            [
                "8e9e05c52164694d={\"id\":10276657743932975437,\"peerURLs\":[\"http://localhost:2380\"]," +
                "\"name\":\"default\"}",
            ],
            Rows(read, "members"));
        Assert.Empty(Rows(read, "members_removed"));
        Assert.Contains("confState={\"voters\":[10276657743932975437],\"auto_leave\":false}", Rows(read, "meta"));
        Assert.Contains("consistent_index=\0\0\0\0\0\0\0\u0001", Rows(read, "meta"));
        Assert.NotEmpty(Rows(read, "authUsers"));
        Assert.NotEmpty(Rows(read, "lease"));
    }

    [Fact]
    public void Restored_members_differ_only_in_their_member_ID()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");
        LogSummary[] logs =
        [
            .. new[] { ("a", "http://10.0.0.1:2380"), ("b", "http://10.0.0.2:2380") }.Select(self =>
            {
                Assert.Equal(0, NodeCommandsTests.Run(
                    "snapshot", "restore", directory["3.7.1-snapshot.db"], "--name", self.Item1,
                    "--data-dir", directory[self.Item1], "--wal-dir", directory["wal-" + self.Item1],
                    "--initial-cluster", "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380",
                    "--initial-advertise-peer-urls", self.Item2, "--initial-cluster-token", "t").Exit);
                return LogReader.Summarize(new RealDisk(), directory["wal-" + self.Item1]);
            }),
        ];

        Assert.Equal(logs[0].State, logs[1].State);
        Assert.Equal(2UL, logs[0].LastIndex);
        Assert.Equal(logs[0].Metadata.ClusterId, logs[1].Metadata.ClusterId);
        Assert.NotEqual(logs[0].Metadata.NodeId, logs[1].Metadata.NodeId);
    }

    [Fact]
    public void A_bumped_revision_becomes_current_and_is_marked_compacted()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");
        string data = directory["data"];

        (int exit, _, _) = NodeCommandsTests.Run(
            "snapshot", "restore", directory["3.7.1-snapshot.db"], "--data-dir", data, "--bump-revision=1000",
            "--mark-compacted");

        Assert.Equal(0, exit);
        string status = NodeCommandsTests.Run("snapshot", "status", Path.Combine(data, "member/snap/db")).Output;
        Assert.Contains(", 1132, 60, ", status);
        using PageFile pages = OpenPages(data);
        using ReadTransaction read = pages.BeginRead();
        Assert.Contains("scheduledCompactRev=\0\0\0\0\0\0\u0004l_\0\0\0\0\0\0\0\0", Rows(read, "meta"));
    }

    [Fact]
    public void The_row_of_a_bumped_revision_has_sub_revision_0_as_with_etcdutl()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");
        string file = directory["3.7.1-snapshot.db"];
        string data = directory["data"];

        // The snapshot ends with the third change of a transaction. Its checksum is cut off, because it would not fit.
        const int ChecksumBytes = 32;
        File.WriteAllBytes(file, File.ReadAllBytes(file)[..^ChecksumBytes]);
        using (var snapshot = PageFile.Open(new RealDisk(), file, new PageFileOptions()))
        {
            using WriteTransaction write = snapshot.BeginWrite();
            var row = new KeyValue { Key = "a".Bytes(), CreateRevision = 133, ModRevision = 133, Version = 1 };
            write.CreateBucketIfMissing("key"u8).Put(RowKey(new Revision(133, Sub: 2)), row.ToByteArray());
            write.Commit();
        }

        (int exit, _, string error) = NodeCommandsTests.Run(
            "snapshot", "restore", file, "--data-dir", data, "--skip-hash-check", "--bump-revision=1000",
            "--mark-compacted");

        Assert.True(exit == 0, error);
        using PageFile pages = OpenPages(data);
        using ReadTransaction read = pages.BeginRead();
        Assert.Equal(Encoding.Latin1.GetString(RowKey(new Revision(1133, Sub: 0))) + "=", Rows(read, "key")[^1]);
    }

    [Fact]
    public void A_damaged_snapshot_is_refused_and_leaves_no_page_file()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");
        string file = directory["3.7.1-snapshot.db"];
        byte[] bytes = File.ReadAllBytes(file);
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(file, bytes);

        Assert.StartsWith("Error: expected sha256 ", Failure(directory, file));
        Assert.False(File.Exists(Path.Combine(directory["data"], "member/snap/db")));
    }

    [Fact]
    public void A_file_without_a_checksum_is_taken_only_when_asked()
    {
        using TempDirectory directory = Fixture.Unpack("3.5.30-clean");
        string file = Path.Combine(directory["m1.etcd"], "member/snap/db");

        Assert.Equal("Error: snapshot missing hash but --skip-hash-check=false\n", Failure(directory, file));

        using TempDirectory target = new();
        (int exit, _, _) = NodeCommandsTests.Run(
            "snapshot", "restore", file, "--data-dir", target["data"], "--skip-hash-check");
        Assert.Equal(0, exit);
    }

    [Fact]
    public void A_bump_beyond_the_highest_revision_is_an_error()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");

        string error =
            Failure(directory, directory["3.7.1-snapshot.db"], $"--bump-revision={long.MaxValue}", "--mark-compacted");

        Assert.Contains($"Error: --bump-revision {long.MaxValue} is too large", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Invalid_arguments_are_rejected_before_anything_is_written()
    {
        using TempDirectory directory = Fixture.Decompress("3.7.1-snapshot.db");
        string file = directory["3.7.1-snapshot.db"];

        Assert.Equal(
            "Error: couldn't find local name \"m1\" in the initial cluster configuration\n",
            Failure(directory, file, "--name", "m1"));
        Assert.Equal(
            "Error: --mark-compacted required if --revision-bump > 0\n", Failure(directory, file, "--bump-revision=5"));
        Assert.Equal(
            "Error: --mark-compacted required if --revision-bump > 0\n", Failure(directory, file, "--mark-compacted"));
        Assert.StartsWith(
            "Error: --initial-cluster has default=http://localhost:2380 but missing from",
            Failure(directory, file, "--initial-advertise-peer-urls", "http://a:1"));
        Assert.Equal("Error: open nofile: no such file or directory\n", Failure(directory, "nofile"));
        Assert.False(Directory.Exists(directory["data"]));
        Assert.Equal(
            $"Error: data-dir \"{directory.Path}\" not empty or could not be read: it contains 3.7.1-snapshot.db\n",
            NodeCommandsTests.Run("snapshot", "restore", file, "--data-dir", directory.Path).Error);
    }

    private static string Failure(TempDirectory directory, string file, params string[] more)
    {
        (int exit, string output, string error) = NodeCommandsTests.Run(
            ["snapshot", "restore", file, "--data-dir", directory["data"], .. more]);
        Assert.Equal((1, ""), (exit, output));
        return error;
    }

    private static byte[] RowKey(Revision revision)
    {
        byte[] key = new byte[Revision.EncodedBytes];
        revision.Encode(key, isDelete: false);
        return key;
    }

    private static PageFile OpenPages(string data) =>
        PageFile.Open(
            new RealDisk(), Path.Combine(data, "member/snap/db"), new PageFileOptions { ReadOnly = true });

    private static List<string> Rows(ReadTransaction read, string name)
    {
        var rows = new List<string>();
        Assert.True(read.TryOpenBucket(Encoding.ASCII.GetBytes(name), out Bucket bucket));
        Cursor cursor = bucket.OpenCursor();
        for (bool isThere = cursor.SeekFirst(); isThere; isThere = cursor.Next())
            rows.Add($"{Encoding.Latin1.GetString(cursor.Key)}={Encoding.Latin1.GetString(cursor.Value)}");
        return rows;
    }
}
