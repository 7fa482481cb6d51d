using Kv.Server.Maintenance;

namespace Kv.Node.Tests.Maintenance;

public sealed class BackgroundLoopTests
{
    [Fact]
    public async Task A_failed_loop_is_reported_while_the_others_keep_running()
    {
        var other = new TaskCompletionSource();
        var reported = new TaskCompletionSource<string>();
        Task all = BackgroundLoops.RunAsync(
            (_, fault) => reported.SetResult(fault.Message),
            other.Task,
            Task.FromException(new InvalidOperationException("it is wrong")));

        Assert.Equal("it is wrong", await reported.Task.WaitAsync(Eventually.Deadline));
        Assert.False(all.IsCompleted);

        other.SetResult();
        await all;
    }
}
