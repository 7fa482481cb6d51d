namespace Kv.Node.Tests;

/// <summary>Polls for a condition that other threads make true, up to the standard test deadline.</summary>
internal static class Eventually
{
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(150);

    public static async Task HoldsAsync(Func<bool> condition, string what)
    {
        using var timer = new PeriodicTimer(Look);
        long start = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            Assert.True(TimeProvider.System.GetElapsedTime(start) < Deadline, $"Never so: {what}");
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }
    }

    /// <summary>Waits until the number stops changing and returns it.</summary>
    public static async Task<long> SettlesAsync(Func<long> number)
    {
        using var timer = new PeriodicTimer(Quiet);
        long start = TimeProvider.System.GetTimestamp();
        long before;
        do
        {
            Assert.True(TimeProvider.System.GetElapsedTime(start) < Deadline, "It does not come to rest.");
            before = number();
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }
        while (number() != before);
        return before;
    }
}
