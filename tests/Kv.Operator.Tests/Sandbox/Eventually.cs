namespace Kv.Operator.Tests.Sandbox;

/// <summary>Polls for effects that the API server applies shortly after responding, by watching its own store.
/// </summary>
internal static class Eventually
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    /// <summary>Polls until the condition is true.</summary>
    /// <exception cref="OperationCanceledException">It is still false after a minute.</exception>
    public static async Task IsAsync(Func<Task<bool>> isSo)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        using var timer = new PeriodicTimer(Interval);
        while (!await isSo())
            await timer.WaitForNextTickAsync(timeout.Token);
    }
}
