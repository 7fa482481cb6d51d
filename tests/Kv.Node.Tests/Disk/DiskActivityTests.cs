using Kv.Files;
using Kv.Testing;

namespace Kv.Node.Tests.Disk;

public sealed class DiskActivityTests
{
    [Fact]
    public void Only_a_completed_sync_or_an_idle_sample_ends_a_blockage()
    {
        var activity = new DiskActivity();
        using DiskCalls calls = activity.Track("/f");
        using (calls.Begin("write"))
            Assert.Equal(new BlockedCall("write", "/f", 1), activity.Sample());
        using (calls.Begin(DiskCalls.Sync))
            Assert.Equal(new BlockedCall("sync", "/f", 2), activity.Sample());
        using (calls.Begin("write"))
            Assert.Equal(1, activity.Sample()?.Samples);
        Assert.Null(activity.Sample());
        using (calls.Begin("write"))
            Assert.Equal(1, activity.Sample()?.Samples);
    }

    [Fact]
    public void A_write_that_completes_does_not_hide_a_sync_beside_it()
    {
        var activity = new DiskActivity();
        using DiskCalls calls = activity.Track("/f");
        using DiskCall sync = calls.Begin(DiskCalls.Sync);
        activity.Sample();

        calls.Begin("write").Dispose();

        Assert.Equal(new BlockedCall("sync", "/f", 2), activity.Sample());
    }

    [Theory]
    [InlineData("write")]
    [InlineData("sync")]
    public async Task The_calls_on_a_real_file_are_seen(string name)
    {
        using var temp = new TempDirectory();
        var disk = new RealDisk();
        using IFile file = disk.Open(temp["f"], FileAccessMode.Create);
        using var stop = new CancellationTokenSource(Eventually.Deadline);
        byte[] bytes = new byte[64 * 1024];
        Task calls = Task.Factory.StartNew(
            () =>
            {
                while (!stop.IsCancellationRequested)
                {
                    if (name == "write")
                        file.Write(0, bytes);
                    else
                        file.Sync();
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

        await Eventually.HoldsAsync(
            () => disk.Activity.Sample() is { } call && (call.Name, call.Path) == (name, temp["f"]), "it is seen");
        await stop.CancelAsync();
        await calls;

        Assert.Null(disk.Activity.Sample());
    }
}
