using Kv.Replication;

namespace Kv.Node.Tests.Archives;

public sealed class LogFeedPaceTests
{
    [Theory]
    [InlineData(10, 0, 250)]
    [InlineData(250, 0.5, 250)]
    [InlineData(250, 5, 50)]
    [InlineData(50, 1, 50)]
    [InlineData(50, 0.5, 100)]
    [InlineData(250, 1_000_000, 10)]
    public void The_pause_aims_at_one_batch_within_its_limits(int last, double batches, int next) => Assert.Equal(
        TimeSpan.FromMilliseconds(next),
        LogFeedPace.PauseAfter(TimeSpan.FromMilliseconds(last), (long)(batches * LogFeedCursor.BatchBytes)));
}
