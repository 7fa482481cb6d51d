using Kv.Testing;

namespace Kv.Node.Tests;

/// <summary>Polls for a condition that other threads make true, up to the standard test deadline.</summary>
internal static class Eventually
{
    /// <summary>Turns a hang into a failure. A passing test must stay far below it, even on a busy machine.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    /// <summary>The value for a timeout of the product that must not expire during a test.</summary>
    public static readonly TimeSpan Never = TimeSpan.FromDays(1);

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

    /// <summary>Advances the clock in steps until the condition holds. Use it if the test cannot observe when the
    /// product starts a timeout.</summary>
    public static Task AdvanceUntilAsync(this ManualTime time, TimeSpan step, Func<bool> condition, string what) =>
        HoldsAsync(
            () =>
            {
                if (condition())
                    return true;
                time.Advance(step);
                return false;
            },
            what);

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
