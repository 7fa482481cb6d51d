using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Kv.Files;
using Kv.Files.Log;
using Kv.Node.Tests.Cli;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Disk;

/// <summary>The member shares its file system with others: backups link to its files, and the directories that it is
/// given may be mount points or belong to another user.</summary>
[SupportedOSPlatform("linux")]
public sealed partial class SharedDirectoryTests : IDisposable
{
    private const int UnprivilegedUserId = 65534;
    private const UnixFileMode Search = (UnixFileMode)0x49; // 0111
    private const UnixFileMode Everything = (UnixFileMode)0x1FF; // 0777

    private static readonly LogMetadata Member = new(NodeId: 1, ClusterId: 2);
    private static readonly LogOptions Small = new(SegmentBytes: 4096);

    private readonly TempDirectory _temp = new();
    private readonly RealDisk _disk = new();

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Deleting_a_snapshot_keeps_its_hard_links()
    {
        await CreateLinkedAsync();

        LargeFileDeleter.Delete(_temp["file"]);

        Assert.False(File.Exists(_temp["file"]));
        Assert.Equal("content", await File.ReadAllTextAsync(_temp["link"], TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Purging_a_segment_keeps_its_hard_links()
    {
        await CreateLinkedAsync();
        using IFile later = _disk.Open(_temp["later"], FileAccessMode.Create);
        later.Write(0, "content"u8);

        _disk.DeleteLargeFile(_temp["file"]);
        _disk.DeleteLargeFile(_temp["later"]);

        await Eventually.HoldsAsync(() => later.Length == 0, "both files, which are freed in order, are done");
        Assert.False(File.Exists(_temp["file"]));
        Assert.Equal("content", await File.ReadAllTextAsync(_temp["link"], TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("")]
    [InlineData("home/wal")]
    public void A_member_starts_and_restarts_below_an_unreadable_directory(string wal)
    {
        foreach (string own in (string[])["home/user", "home/wal"])
            Directory.CreateDirectory(_temp[own]).UnixFileMode = Everything;
        File.SetUnixFileMode(_temp.Path, Everything);
        File.SetUnixFileMode(_temp["home"], Search);
        var files = new MemberFiles(_temp["home/user/data"], wal.Length > 0 ? _temp[wal] : "");

        // Root may read everything. The call affects only this thread, and has no effect for other users.
        int user = SetFileUser(UnprivilegedUserId);
        try
        {
            Assert.ThrowsAny<IOException>(() => _disk.SyncDirectory(_temp["home"]));
            MemberLog.Create(_disk, files, Member, [], Small);
            Assert.Equal(Member, LogWriter.Open(_disk, files.Log, default, Small, out LogWriter writer).Metadata);
            writer.Close();
        }
        finally
        {
            _ = SetFileUser(user);
            File.SetUnixFileMode(_temp["home"], Everything);
        }
    }

    /// <summary>A symbolic link stands for a mount point: neither may be replaced. The second round finds the WAL of
    /// an interrupted first start.</summary>
    [Fact]
    public void The_WAL_is_created_inside_a_directory_that_exists()
    {
        Directory.CreateDirectory(_temp["volume/lost+found/#12"]);
        Directory.CreateSymbolicLink(_temp["wal"], _temp["volume"]);
        var files = new MemberFiles(_temp["data"], _temp["wal"]);

        for (int round = 0; round < 2; round++)
        {
            Assert.Null(MemberLog.Find(_disk, files));
            MemberLog.Create(_disk, files, Member, [], Small);
            Assert.Equal(["0000000000000000-0000000000000000.wal", "lost+found"], _disk.List(_temp["volume"]));
        }

        Assert.True(Directory.Exists(_temp["volume/lost+found/#12"]));
    }

    [Fact]
    public void A_snapshot_is_restored_into_new_file_systems()
    {
        using TempDirectory fixture = Fixture.Decompress("3.5.30-snapshot.db");
        string file = fixture["3.5.30-snapshot.db"];
        Directory.CreateDirectory(_temp["data/lost+found"]);
        Directory.CreateDirectory(_temp["wal/lost+found"]);

        (int exit, _, string error) = NodeCommandsTests.Run(
            "snapshot", "restore", file, "--data-dir", _temp["data"], "--wal-dir", _temp["wal"]);

        Assert.True(exit == 0, error);
        Assert.NotNull(MemberLog.Find(_disk, new MemberFiles(_temp["data"], _temp["wal"])));
    }

    [Fact]
    public void Other_files_in_the_directory_of_a_new_WAL_are_refused_and_kept()
    {
        var files = new MemberFiles(_temp["data"], _temp["wal"]);
        MemberLog.Create(_disk, files, Member, [], Small);
        File.WriteAllText(_temp["wal/saved"], "content");

        IOException refusal = Assert.Throws<IOException>(() => MemberLog.Create(_disk, files, Member, [], Small));

        Assert.Contains("unexpected file saved", refusal.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(_temp["wal/saved"]));
    }

    [Theory]
    [Seeds(5)]
    public void Creating_a_WAL_in_a_directory_that_exists_survives_a_crash_at_any_point(int seed)
    {
        var random = new Random(seed);
        var files = new MemberFiles("/data", "/wal");
        for (int operation = 1; operation < 50; operation++)
        {
            using var disk = new SimulatedDisk(random);
            disk.CreateDirectory("/wal/lost+found");
            disk.SyncDirectory("/wal");
            disk.SyncDirectory("/");
            disk.CrashAtOperation = disk.OperationCount + operation;
            Exception? end = Record.Exception(() =>
            {
                MemberLog.Create(disk, files, Member, [], Small);
                MemberLog.Create(disk, files, Member, [], Small);
            });
            Assert.True(end is null || disk.IsOff, end?.ToString());
            disk.Crash();

            MemberLog.Create(disk, files, Member, [], Small);
            disk.Crash();

            Assert.Equal(Member, LogReader.Read(disk, "/wal", default).Metadata);
            Assert.True(disk.DirectoryExists("/wal/lost+found"));
        }
    }

    private async Task CreateLinkedAsync()
    {
        await File.WriteAllTextAsync(_temp["file"], "content", TestContext.Current.CancellationToken);
        Assert.Equal(0, Link(_temp["file"], _temp["link"]));
    }

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string existing, string name);

    [LibraryImport("libc", EntryPoint = "setfsuid")]
    private static partial int SetFileUser(int user);
}
