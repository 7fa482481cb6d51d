using Kv.Files;
using Kv.Primitives;
using Kv.Testing;
using Kv.Tools.DataFiles;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests the <c>copy</c> command, which backs up a member's data before a forced new cluster.</summary>
public sealed class DirectoryCopyTests
{
    [Theory]
    [InlineData("var/lib/kv/data.pre-recovery-1", true)]
    [InlineData("var/lib/kv/data.pre-recovery-12-wal", true)]
    [InlineData("var/lib/kv-log/wal", true)]
    [InlineData("monday", false)]
    public void A_copy_has_every_byte_and_is_made_once(string target, bool isOfOperator)
    {
        using TempDirectory directory = Fixture.Unpack("3.5.30-clean");
        string data = directory["m1.etcd"];
        string copy = directory[target];

        (int exit, string output, string error) = NodeCommandsTests.Run("copy", "--data-dir", data, "--to", copy);

        Assert.Equal((0, "", $"copied {data} to {copy}\n"), (exit, output, error));
        string[] files = [.. Files(data)];
        Assert.NotEmpty(files);
        Assert.Equal(files, Files(copy));
        Assert.All(files, file => Assert.Equal(
            File.ReadAllBytes(Path.Combine(data, file)), File.ReadAllBytes(Path.Combine(copy, file))));

        File.AppendAllText(Path.Combine(data, files[0]), "more");
        Assert.Equal(
            isOfOperator
                ? (0, "", $"{copy} already exists: nothing to copy\n")
                : (1, "", $"Error: {copy} already exists, so nothing was copied; use a new name\n"),
            NodeCommandsTests.Run("copy", "--data-dir", data, "--to", copy));
        Assert.NotEqual(
            new FileInfo(Path.Combine(data, files[0])).Length, new FileInfo(Path.Combine(copy, files[0])).Length);
    }

    [Fact]
    public void A_move_deletes_the_original_only_if_it_has_copied_it()
    {
        using TempDirectory directory = Fixture.Unpack("3.5.30-clean");
        (string data, string moved, string taken) = (directory["m1.etcd"], directory["moved"], directory["taken"]);
        string[] files = [.. Files(data)];
        Directory.CreateDirectory(taken);

        NodeCommandsTests.Run("copy", "--move", "--data-dir", data, "--to", taken);
        Assert.Equal(files, Files(data));
        NodeCommandsTests.Run("copy", "--move", "--data-dir", data, "--to", moved);

        Assert.Equal(files, Files(moved));
        Assert.False(Directory.Exists(data));
    }

    [Fact]
    public void An_invalid_source_or_target_is_reported()
    {
        using TempDirectory directory = new();
        string data = directory["data"];

        Assert.Equal(
            (1, "", $"Error: {data} has no data to copy\n"),
            NodeCommandsTests.Run("copy", "--data-dir", data, "--to", directory["copy"]));
        Directory.CreateDirectory(Path.Combine(data, "member"));
        Assert.Equal(
            (1, "",
                $"Error: the target {data}/in is inside the data directory {data}; choose a directory outside it\n"),
            NodeCommandsTests.Run("copy", "--data-dir", data, "--to", Path.Combine(data, "in")));
    }

    [Fact]
    public void Free_space_is_checked_before_copying()
    {
        using var disk = new SimulatedDisk(new Random(1));
        Fill(disk);

        var refused = Assert.Throws<CommandFailedException>(
            () => new DirectoryCopy(disk, _ => 100).Run("/volume/data", "/volume/kept"));

        Assert.StartsWith("not enough disk space in /volume: 9.0 kB needed, 100 B free", refused.Message);
        Assert.Equal(["data"], disk.List("/volume"));
    }

    [Theory]
    [Seeds(50)]
    public void An_interrupted_copy_is_complete_or_absent(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        Fill(disk);
        var copy = new DirectoryCopy(disk, _ => long.MaxValue);
        for (int attempt = 0; attempt < 4; attempt++)
        {
            disk.CrashAtOperation = disk.OperationCount + random.NextInt64(1, 25);
            try
            {
                copy.Run("/volume/data", "/volume/kept");
            }
            catch (SimulatedCrashException)
            {
                // The simulated power failure.
            }

            disk.Crash();
            if (disk.DirectoryExists("/volume/kept"))
                MustBeWhole(disk);
        }

        copy.Run("/volume/data", "/volume/kept");
        MustBeWhole(disk);
    }

    private static void Fill(SimulatedDisk disk)
    {
        foreach (string path in new[] { "wal", "snap" })
        {
            disk.CreateDirectory($"/volume/data/{path}");
            foreach (string name in new[] { "a", "b", "c" })
            {
                using IFile file = disk.Open($"/volume/data/{path}/{name}", FileAccessMode.Create);
                file.Write(0, Enumerable.Repeat((byte)name[0], 1500).ToArray());
                file.Sync();
            }

            disk.SyncDirectory($"/volume/data/{path}");
        }

        foreach (string path in new[] { "/volume/data", "/volume", "/" })
            disk.SyncDirectory(path);
    }

    private static void MustBeWhole(SimulatedDisk disk)
    {
        foreach (string path in new[] { "wal/a", "wal/b", "wal/c", "snap/a", "snap/b", "snap/c" })
        {
            using IFile file = disk.Open($"/volume/kept/{path}", FileAccessMode.Read);
            byte[] bytes = new byte[2000];
            Assert.Equal(1500, file.Read(0, bytes));
            Assert.All(bytes[..1500], each => Assert.Equal((byte)path[^1], each));
        }
    }

    private static IEnumerable<string> Files(string directory) =>
        Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(directory, file)).Order(StringComparer.Ordinal);
}
