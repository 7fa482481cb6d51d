namespace Kv.Sandbox.Client;

/// <summary>Deliberate delays, such as backoff and those that a pod spec requests.</summary>
internal static class Pause
{
    /// <summary>Waits until cancelled, then throws.</summary>
    public static Task UntilAsync(CancellationToken cancellationToken) =>
        new TaskCompletionSource().Task.WaitAsync(cancellationToken);

    public static async Task ForAsync(TimeSpan span, CancellationToken cancellationToken)
    {
        if (span <= TimeSpan.Zero)
            return;
        using var timer = new PeriodicTimer(span);
        await timer.WaitForNextTickAsync(cancellationToken);
    }
}
