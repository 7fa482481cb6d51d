using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;

namespace Kv.Sandbox.Client;

/// <summary>A control loop that runs periodically and after changes. Any number of changes during a round trigger one
/// more round.</summary>
internal sealed class Loop(string name, TimeSpan interval, Func<CancellationToken, Task> round, Action<string> log)
{
    /// <summary>Whether a change to any cached object triggers a round.</summary>
    public bool IsWokenByChanges { get; init; }

    private readonly Channel<bool> _requests = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    /// <summary>Requests a round.</summary>
    public void Wake() => _requests.Writer.TryWrite(true);

    [SuppressMessage("Design", "CA1031",
        Justification = "The top of a loop: what fails is tried again in the next round.")]
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(interval);
        Task<bool> tick = timer.WaitForNextTickAsync(cancellationToken).AsTask();
        Task<bool> requested = _requests.Reader.WaitToReadAsync(cancellationToken).AsTask();
        try
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                await Task.WhenAny(tick, requested);
                cancellationToken.ThrowIfCancellationRequested();
                if (tick.IsCompleted)
                    tick = timer.WaitForNextTickAsync(cancellationToken).AsTask();
                if (requested.IsCompleted)
                {
                    _requests.Reader.TryRead(out _);
                    requested = _requests.Reader.WaitToReadAsync(cancellationToken).AsTask();
                }

                try
                {
                    await round(cancellationToken);
                }
                catch (ApiFaultException fault) when (fault.Code is 404 or 409)
                {
                    Wake(); // a concurrent change: retry
                }
                catch (Exception fault) when (!cancellationToken.IsCancellationRequested)
                {
                    log($"{name}: {fault.Message}");
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Stopped.
        }
    }
}
