using Kv.Server.Corruption;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

public sealed class ScrubScheduleTests
{
    [Theory]
    [InlineData("sound", "1 61 121")]
    [InlineData("damaged", "1 61 62 122")]
    [InlineData("unreadable", "1 61 62 122")]
    [InlineData("deleted", "1 30 90")]
    public async Task A_file_is_read_once_per_check_time_unless_something_is_wrong(string file, string minutes)
    {
        var time = new ManualTime();
        var minute = TimeSpan.FromMinutes(1);
        List<double> passes = [];
        using var stop = new CancellationTokenSource();
        Task running = new ScrubSchedule(60 * minute, time, _ => { })
            .RunAsync(PassAsync, () => Task.FromResult(!Is("deleted", at: 30)), stop.Token);

        while (time.Elapsed < 130 * minute)
            time.Advance(await time.WaitForTimerAsync(minute, 2 * minute));
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        Assert.Equal(minutes, string.Join(' ', passes));

        bool Is(string state, int at) => file == state && time.Elapsed == at * minute;

        Task<bool> PassAsync()
        {
            passes.Add(time.Elapsed.TotalMinutes);
            return Is("unreadable", at: 61) ? throw new IOException() : Task.FromResult(!Is("damaged", at: 61));
        }
    }
}
