using System.Collections.Concurrent;
using Kv.Files;
using Kv.Files.Log;
using Kv.Testing;

namespace Kv.Node.Tests.Disk;

public sealed class RealDiskTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly RealDisk _disk = new();

    public void Dispose() => _temp.Dispose();

    [Fact]
    public void Written_bytes_are_read_back()
    {
        using IFile file = _disk.Open(_temp["f"], FileAccessMode.Create);
        file.Write(3, "abc"u8);
        file.Sync();

        byte[] read = new byte[10];
        Assert.Equal(6, file.Length);
        Assert.Equal(6, file.Read(0, read));
        Assert.Equal("\0\0\0abc"u8, read.AsSpan(0, 6));
        Assert.Equal(0, file.Read(6, read));
    }

    [Fact]
    public void The_written_end_includes_unsynced_data_behind_a_hole()
    {
        const long Written = 20 << 20;
        using IFile file = _disk.Open(_temp["f"], FileAccessMode.Create);
        file.Preallocate(64 << 20);
        file.Write(0, "first"u8);
        file.Write(Written - 1, [1]);

        Assert.InRange(file.FindWrittenEnd(), Written, file.Length);
        Assert.Equal(Written, TornTail.FindDataEnd(file, from: 5));
    }

    [Fact]
    public void Files_and_directories_are_private_to_their_owner()
    {
        _disk.CreateDirectory(_temp["a/b/c"]);
        _disk.Open(_temp["a/b/c/f"], FileAccessMode.Create).Dispose();

        Assert.Equal("700", Mode(_temp["a"]));
        Assert.Equal("700", Mode(_temp["a/b/c"]));
        Assert.Equal("600", Mode(_temp["a/b/c/f"]));
        _disk.CreateDirectory(_temp["a/b/c"]); // already exists: no error
    }

    [Fact]
    public void Only_the_first_to_lock_a_file_gets_it()
    {
        using IFile first = _disk.Open(_temp["f"], FileAccessMode.Create);
        using IFile second = _disk.Open(_temp["f"], FileAccessMode.ReadWrite);

        Assert.True(first.TryLock());
        Assert.False(second.TryLock());
        first.Dispose();
        Assert.True(second.TryLock());
    }

    [Fact]
    public void Preallocated_space_reads_as_zeros_and_can_be_truncated()
    {
        using IFile file = _disk.Open(_temp["f"], FileAccessMode.Create);
        file.Write(0, "abc"u8);
        file.Preallocate(100_000);
        Assert.Equal(100_000, file.Length);

        byte[] read = new byte[100_000];
        Assert.Equal(read.Length, file.Read(0, read));
        Assert.Equal((byte)'c', read[2]);
        Assert.Equal(-1, read.AsSpan(3).IndexOfAnyExcept((byte)0));

        file.SetLength(2);
        Assert.Equal(2, file.Length);
    }

    [Fact]
    public unsafe void A_mapped_view_sees_appended_data()
    {
        using IFile file = _disk.Open(_temp["f"], FileAccessMode.Create);
        file.Write(0, "abc"u8);
        using IFileView view = file.Map(1L << 30);
        Assert.Equal((byte)'b', view.Start[1]);

        file.SetLength(10_000_000);
        file.Write(9_999_999, "z"u8);
        file.Write(1, "B"u8);
        Assert.Equal((byte)'B', view.Start[1]);
        Assert.Equal((byte)'z', view.Start[9_999_999]);
    }

    [Fact]
    public void Lists_names_in_order_after_renames_and_deletions()
    {
        foreach (string name in (string[])["b", "a", "C", "d"])
            _disk.Open(_temp[name], FileAccessMode.Create).Dispose();
        _disk.CreateDirectory(_temp["dir"]);
        _disk.DeleteFile(_temp["d"]);
        _disk.Rename(_temp["b"], _temp["a"]);
        _disk.SyncDirectory(_temp.Path);

        Assert.Equal(["C", "a", "dir"], _disk.List(_temp.Path));
        _disk.DeleteDirectory(_temp["dir"]);
        Assert.False(_disk.DirectoryExists(_temp["dir"]));
        Assert.True(_disk.FileExists(_temp["a"]));
    }

    [Fact]
    public async Task A_large_file_is_unlinked_at_once_and_then_truncated()
    {
        const long Bytes = 20 << 20;
        using IFile file = _disk.Open(_temp["f"], FileAccessMode.Create);
        file.Preallocate(Bytes);
        _disk.DeleteLargeFile(_temp["f"]);
        Assert.False(_disk.FileExists(_temp["f"]));

        await Eventually.HoldsAsync(() => file.Length == 0, "nothing is left");
    }

    [Fact]
    public async Task A_large_file_is_truncated_in_small_steps()
    {
        var lengths = new ConcurrentQueue<long>();
        using var file = new ResizeRecorder(_temp["f"], lengths);
        file.SetLength(10 << 20);
        File.Delete(_temp["f"]);
        new LargeFileDeleter().Free(file);

        await Eventually.HoldsAsync(() => !file.CanWrite, "the file is closed");
        Assert.Equal([10 << 20, 6 << 20, 2 << 20, 0], lengths);
    }

    [Fact]
    public void Failures_name_the_path()
    {
        string missing = _temp["missing"];
        Assert.Contains(missing, Failure(() => _disk.Open(missing, FileAccessMode.Read)), StringComparison.Ordinal);
        Assert.Contains(missing, Failure(() => _disk.DeleteFile(missing)), StringComparison.Ordinal);
        Assert.Contains(missing, Failure(() => _disk.DeleteLargeFile(missing)), StringComparison.Ordinal);
        Assert.Contains(missing, Failure(() => _disk.Rename(missing, _temp["x"])), StringComparison.Ordinal);
        Assert.Contains(missing, Failure(() => _disk.SyncDirectory(missing)), StringComparison.Ordinal);
        Assert.Contains(missing, Failure(() => _disk.List(missing)), StringComparison.Ordinal);

        _disk.Open(_temp["f"], FileAccessMode.Create).Dispose();
        using IFile readOnly = _disk.Open(_temp["f"], FileAccessMode.Read);
        Assert.Contains(_temp["f"], Failure(() => readOnly.Write(0, "x"u8)), StringComparison.Ordinal);
    }

    /// <summary>/dev/full is a disk that is always full.</summary>
    [Fact]
    public void A_full_disk_throws_DiskFullException()
    {
        using IFile full = _disk.Open("/dev/full", FileAccessMode.ReadWrite);
        DiskFullException failure = Assert.Throws<DiskFullException>(() => full.Write(0, "x"u8));
        Assert.Contains("/dev/full", failure.Message, StringComparison.Ordinal);
    }

    private static string Mode(string path)
    {
        if (OperatingSystem.IsWindows())
            throw new PlatformNotSupportedException();
        return Convert.ToString((int)File.GetUnixFileMode(path), 8);
    }

    private static string Failure(Action action) => Assert.ThrowsAny<IOException>(action).Message;

    private sealed class ResizeRecorder(string path, ConcurrentQueue<long> lengths)
        : FileStream(path, FileMode.CreateNew)
    {
        public override void SetLength(long value)
        {
            base.SetLength(value);
            lengths.Enqueue(value);
        }
    }
}
