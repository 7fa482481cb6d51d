using Kv.Files;
using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

/// <summary>Tests the scrub's reads on real file systems.</summary>
public sealed class UnreadableFileTests
{
    /// <summary>Touching a mapped page after the end of the file raises SIGBUS, as a bad sector does.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_step_touches_no_page_before_it_has_read_it(int stepsBefore)
    {
        using var folder = new TempDirectory();
        var disk = new RealDisk();
        using var file = PageFile.Open(disk, Path.Combine(folder.Path, "db"), new PageFileOptions());
        using (WriteTransaction write = file.BeginWrite())
        {
            for (byte key = 0; key < 100; key++)
                write.CreateBucketIfMissing("key"u8).Put([key], new byte[1000]);
            write.Commit();
        }

        for (int step = 0; step < stepsBefore; step++)
            file.TakeScrubStep().Run();
        using (IFile raw = disk.Open(file.Path, FileAccessMode.ReadWrite))
            raw.SetLength(0);

        ScrubStep next = file.TakeScrubStep();

        Assert.Equal("the file is truncated", Assert.Throws<CorruptDataException>(() => next.Run()).Finding);
        Assert.Equal(0, file.OpenReadCount);
    }

    [Fact]
    public void A_read_only_file_reports_a_page_that_it_cannot_load()
    {
        using var folder = new TempDirectory();
        (var disk, string path) = (new RealDisk(), Path.Combine(folder.Path, "db"));
        PageFile.Open(disk, path, new PageFileOptions()).Dispose();
        using var file = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true });
        using ReadTransaction read = file.BeginRead();

        using (IFile raw = disk.Open(path, FileAccessMode.ReadWrite))
            raw.SetLength(0);

        Assert.Throws<UnreadablePageException>(() => read.CheckRows());
    }

    [Fact]
    public void A_file_system_without_direct_reads_is_noticed()
    {
        using IFile file = new RealDisk().Open("/proc/version", FileAccessMode.Read);

        Assert.Equal(1, file.ReadUncached(0, new byte[1]));
        Assert.True(file.HasOnlyCachedReads);
    }
}
