namespace Kv.Operator.Tests.Kubernetes;

/// <summary>Polls for a condition that has no event to wait on.</summary>
internal static class Soon
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    public static async Task IsTrueAsync(Func<bool> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        long start = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            Assert.True(TimeProvider.System.GetElapsedTime(start) < Deadline, "It did not come true.");
            await timer.WaitForNextTickAsync();
        }
    }
}
