using System.Text.Json.Nodes;
using Kv.Backup;
using Kv.Files;
using Kv.Files.Log;
using Kv.Primitives;
using Kv.Testing;
using Kv.Tools.DataFiles;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests <c>snapshot restore --from</c>, which prepares a pod's volume. Its container can be killed at any
/// time, and runs again on every pod start.</summary>
public sealed class StagedRestoreTests
{
    private const string Older = "3.5.30-snapshot.db";

    [Theory]
    [InlineData("3.4.23")]
    [InlineData("3.5.30")]
    [InlineData("3.6.13")]
    [InlineData("3.7.1")]
    public void Snapshots_of_real_servers_are_fetched_and_restored(string version)
    {
        using TempDirectory directory = Fixture.Decompress($"{version}-snapshot.db");
        string file = directory[$"{version}-snapshot.db"];
        string data = directory["data"];
        Directory.CreateDirectory(Path.Combine(data, "lost+found"));
        Directory.CreateDirectory(data + ".partial/member"); // left by an earlier release

        (int exit, string output, string error) = Restore(file, data);

        Assert.Equal((0, "", $"restored {UrlOf(file)} into {data}\n"), (exit, output, error));
        Assert.Equal((0, "", ""), NodeCommandsTests.Run("check", "--data-dir", data));
        Assert.Equal(
            NodeCommandsTests.Run("hashkv", file).Output,
            NodeCommandsTests.Run("hashkv", Path.Combine(data, "member/snap/db")).Output);
        JsonNode marker = JsonNode.Parse(File.ReadAllText(Path.Combine(data, RestoreOrigin.FileName)))!;
        Assert.Equal(UrlOf(file), marker["from"]!.GetValue<string>());
        Assert.Equal(Convert.ToHexStringLower(File.ReadAllBytes(file)[^32..]), marker["sha256"]!.GetValue<string>());
        Assert.False(Directory.Exists(data + ".partial"));
    }

    [Fact]
    public void An_existing_data_directory_is_kept_regardless_of_the_snapshot()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        string data = directory["data"];
        Assert.Equal(0, Restore(directory[Older], data).Exit);
        byte[] before = File.ReadAllBytes(Path.Combine(data, "member/snap/db"));
        File.Delete(directory[Older]);

        (int exit, _, string error) = Restore(directory[Older], data);

        Assert.Equal((0, $"{data} holds a member: nothing to restore\n"), (exit, error));
        Assert.Equal(before, File.ReadAllBytes(Path.Combine(data, "member/snap/db")));
    }

    [Fact]
    public void The_empty_folders_of_a_failed_start_do_not_pass_for_a_member()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        Directory.CreateDirectory(directory["data/member/snap"]);

        (int exit, _, string error) = Restore(directory[Older], directory["data"]);

        Assert.Equal(1, exit);
        Assert.Contains("member is a folder without any data. Delete it first", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Neither_a_standby_nor_a_failed_attempt_is_in_the_way()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        Directory.CreateDirectory(directory["data/standby"]);
        File.WriteAllText(directory["data/standby/1.db"], "kept");
        File.WriteAllBytes(directory["cut"], File.ReadAllBytes(directory[Older])[..^100]);
        Assert.Equal(1, Restore(directory["cut"], directory["data"], "--wal-dir", directory["data/log"]).Exit);

        Assert.Equal(0, Restore(directory[Older], directory["data"]).Exit);

        Assert.True(File.Exists(directory["data/member/snap/db"]));
        Assert.Equal("kept", File.ReadAllText(directory["data/standby/1.db"]));
    }

    [Theory]
    [Seeds(12)]
    public void One_wrong_bit_anywhere_is_refused(int seed)
    {
        var random = new Random(seed);
        using TempDirectory directory = Fixture.Decompress(Older);
        byte[] bytes = File.ReadAllBytes(directory[Older]);
        bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
        File.WriteAllBytes(directory[Older], bytes);

        MustRefuse(directory, "Error: expected sha256 ");
    }

    [Theory]
    [Seeds(8)]
    public void A_snapshot_that_ends_too_early_is_refused(int seed)
    {
        var random = new Random(seed);
        using TempDirectory directory = Fixture.Decompress(Older);
        using (var file = new FileStream(directory[Older], FileMode.Open))
            file.SetLength(random.NextInt64(file.Length));

        MustRefuse(directory, "Error: ");
    }

    [Fact]
    public void An_invalid_snapshot_source_is_reported()
    {
        using TempDirectory directory = new();
        File.WriteAllText(directory[Older], "Dear reader,");

        MustRefuse(directory,
            $"Error: {UrlOf(directory[Older])} is truncated or is not a snapshot: its size (12 bytes)");
        File.Delete(directory[Older]);
        MustRefuse(directory, "Error: ");
        Assert.Equal(
            (1, "", "Error: specify the snapshot either as a file name or with --from URL or --newest-in URL\n"),
            NodeCommandsTests.Run("snapshot", "restore", "--data-dir", directory["data"]));
    }

    /// <summary>The pod's volume was wiped. Restoring the snapshot again would lose everything that the member has
    /// acknowledged since.</summary>
    [Fact]
    public void Restore_is_refused_if_the_marker_shows_earlier_data()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        File.WriteAllText(directory["marker"], "");

        (int exit, _, string error) = Restore(
            directory[Older], directory["data"], "--data-marker", directory["marker"]);

        Assert.Equal(1, exit);
        Assert.Contains("shows that it had data", error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(directory["data"]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("/log/wal")]
    [InlineData("/volume/data/wal")]
    public async Task A_restore_that_loses_power_at_any_step_is_complete_or_can_be_repeated(string wal)
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        byte[] snapshot = File.ReadAllBytes(directory[Older]);
        for (int step = 1; ; step++)
        {
            using var disk = new SimulatedDisk(new Random(step)) { CrashAtOperation = step };
            Exception? failure = await Record.ExceptionAsync(() => RestoreAsync(disk, snapshot, wal: wal));
            Assert.True(failure is null || disk.IsOff, $"{failure}");
            disk.Crash();

            if (failure is not null && !new DataDirectory(disk, "/volume/data").HoldsMember)
                await RestoreAsync(disk, snapshot, wal: wal);
            MustBeWhole(disk, wal);
            if (failure is null)
                return;
        }
    }

    [Fact]
    public void A_log_that_was_in_use_is_never_taken_for_that_of_an_interrupted_restore()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        using TempDirectory old = Fixture.Unpack("3.5.30-clean");
        string wal = old["m1.etcd/member/wal"];
        Directory.CreateDirectory(directory["data/member.restoring"]);

        (_, _, string error) = Restore(directory[Older], directory["data"], "--wal-dir", wal);

        Assert.StartsWith($"Error: wal-dir \"{wal}\" not empty", error, StringComparison.Ordinal);
        Assert.True(LogReader.Exists(new RealDisk(), wal));
    }

    [Fact]
    public void A_second_restore_leaves_a_running_one_alone()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        var data = new DataDirectory(new RealDisk(), directory["data"]);
        Directory.CreateDirectory(data.RestoreStage);
        using IFile running = data.LockPlaceholder();

        Assert.Contains("another process", Restore(directory[Older], data.Root).Error, StringComparison.Ordinal);
        Assert.True(Directory.Exists(data.RestoreStage) && data.HasPlaceholder);
        Assert.Contains("\"empty\":true", NodeCommandsTests.Run("data", "inspect", "--data-dir", data.Root).Output);
    }

    [Theory]
    [InlineData("etcd-cluster", "Warning: this restore repeats the IDs of the old cluster")]
    [InlineData("new", "restored ")]
    public void A_restore_with_the_old_token_warns(string token, string expected)
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        Restore(directory[Older], directory["old"]);

        (int exit, _, string error) = Restore(
            directory["old/member/snap/db"], directory["new"], "--skip-hash-check", "--initial-cluster-token", token);

        Assert.Equal(0, exit);
        Assert.StartsWith(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Free_space_is_checked_first_and_a_shortage_is_reported_with_sizes()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        byte[] snapshot = File.ReadAllBytes(directory[Older]);
        using var disk = new SimulatedDisk(new Random(1));

        var refused = await Assert.ThrowsAsync<CommandFailedException>(
            () => RestoreAsync(disk, snapshot, freeBytes: 1_000_000));

        Assert.Matches(
            "^not enough disk space in /volume/data: 1[0-9]+ MB needed, 1.0 MB free; expand the volume",
            refused.Message);
        Assert.False(disk.DirectoryExists("/volume/data"));
        await RestoreAsync(disk, snapshot);
    }

    [Fact]
    public async Task A_disk_that_fills_up_half_way_leaves_nothing_that_a_node_would_start_on()
    {
        using TempDirectory directory = Fixture.Decompress(Older);
        byte[] snapshot = File.ReadAllBytes(directory[Older]);
        using var disk = new SimulatedDisk(new Random(1)) { CapacityBytes = snapshot.Length / 2 };

        await Assert.ThrowsAsync<DiskFullException>(() => RestoreAsync(disk, snapshot));

        Assert.False(disk.DirectoryExists("/volume/data"));
        disk.CapacityBytes = long.MaxValue;
        await RestoreAsync(disk, snapshot);
        MustBeWhole(disk);
    }

    private static void MustRefuse(TempDirectory directory, string message)
    {
        (int exit, string output, string error) = Restore(directory[Older], directory["data"]);

        Assert.Equal((1, ""), (exit, output));
        Assert.StartsWith(message, error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(directory["data"]));
    }

    private static (int Exit, string Output, string Error) Restore(string file, string data, params string[] more) =>
        NodeCommandsTests.Run(["snapshot", "restore", $"--from={UrlOf(file)}", $"--data-dir={data}", .. more]);

    private static string UrlOf(string file) => new Uri(file).AbsoluteUri;

    private static async Task RestoreAsync(
        SimulatedDisk disk, byte[] snapshot, long freeBytes = long.MaxValue, string wal = "")
    {
        var options = new RestoreOptions
        {
            Name = "a",
            Members = RestoreOptions.ReadMembers("a=http://a:2380", "a", "http://a:2380"),
            Token = "t",
            DataDirectory = "/volume/data",
            WalDirectory = wal,
            Log = new(SegmentBytes: 64 << 10),
            SkipsHashCheck = false,
            BumpRevision = 1000,
        };
        var source = new SnapshotSource("memory", new MemoryStream(snapshot), snapshot.Length, Sha256: "");
        await new SnapshotRestore(disk, options) { FreeBytesAt = _ => freeBytes }
            .FromStoreAsync(source, new SnapshotDecoding(formats: null, () => null), CancellationToken.None);
    }

    private static void MustBeWhole(SimulatedDisk disk, string wal = "")
    {
        var check = new DirectoryCheck(disk, "/volume/data", wal);
        check.Run();
        Assert.False(check.FoundDamage);
        Assert.True(disk.FileExists($"/volume/data/{RestoreOrigin.FileName}"));
        Assert.True(SnapshotStatus.Read(disk, "/volume/data/member/snap/db").Revision > 1000);
    }
}
