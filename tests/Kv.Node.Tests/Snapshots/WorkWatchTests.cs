using Kv.Backup;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

public sealed class WorkWatchTests
{
    [Theory]
    [InlineData(false, "100 entries replayed, 0 MiB read from disk")]
    [InlineData(true, "100 MiB read from disk")]
    public async Task Work_runs_while_it_advances_and_ends_once_it_is_stuck(bool readsDisk, string progress)
    {
        var clock = new ManualTime();
        using var log = new AwaitedLog();
        long diskBytes = 0;
        var watch = new WorkWatch(log, clock) { DiskBytes = () => diskBytes };

        CancellationToken token = TestContext.Current.CancellationToken;
        await Assert.ThrowsAsync<CommandFailedException>(
            () => watch.RunAsync(WorkAsync, token).WaitAsync(Eventually.Deadline, token));

        Assert.Equal($"progress after 2h10m0s: {progress}", log.Last);

        async Task<bool> WorkAsync(CancellationToken stop)
        {
            for (int minute = 0; minute < 100 + WorkWatch.IdleMinutesMax; minute++)
            {
                if (minute < 100 && readsDisk)
                    diskBytes += 1 << 20;
                else if (minute < 100)
                    WorkWatch.Note(WorkUnit.ReplayedEntry);
                Task logged = log.NextLine();
                clock.Advance(TimeSpan.FromMinutes(1));
                await logged;
            }

            return await new TaskCompletionSource<bool>().Task;
        }
    }

    private sealed class AwaitedLog : StringWriter
    {
        private TaskCompletionSource? _written;

        public string? Last { get; private set; }

        public Task NextLine() => (_written = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public override Task WriteLineAsync(ReadOnlyMemory<char> buffer, CancellationToken cancellationToken = default)
        {
            Last = buffer.ToString();
            _written?.SetResult();
            return Task.CompletedTask;
        }
    }
}
