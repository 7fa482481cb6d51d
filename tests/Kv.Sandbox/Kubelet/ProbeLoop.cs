using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Kubelet;

/// <summary>Probes a container periodically and reports when a success or failure threshold is reached. Until the first
/// success it also probes between periods to speed up startup; failures of those extra probes do not count.</summary>
internal sealed class ProbeLoop(JsonObject source, Probe probe, Action<bool, string> tell)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private bool? _reported;
    private bool _wasGood;
    private int _failures;
    private int _successes;

    /// <summary>Probes until stopped. The first result is reported when either threshold is reached.</summary>
    /// <param name="endsWithSuccess">Whether to stop after success, as startup probes do.</param>
    public async Task RunAsync(bool endsWithSuccess, CancellationToken cancellationToken)
    {
        try
        {
            if (source.Number("initialDelaySeconds") is > 0 and { } delay)
                await Pause.ForAsync(TimeSpan.FromSeconds(delay), cancellationToken);
            var period = TimeSpan.FromSeconds(source.Number("periodSeconds") ?? 10);
            bool hasAnswered = false;
            while (true)
            {
                Count(hasAnswered ? null : await probe.AskAsync(cancellationToken));
                if (endsWithSuccess && _reported == true)
                    return;
                hasAnswered = await WaitAsync(period, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The container has ended.
        }
    }

    /// <summary>Waits for the next period. Returns whether an extra probe succeeded meanwhile.</summary>
    private async Task<bool> WaitAsync(TimeSpan period, CancellationToken cancellationToken)
    {
        TimeSpan waited = TimeSpan.Zero;
        TimeSpan pause = _wasGood ? period : FirstPause;
        while (waited < period)
        {
            await Pause.ForAsync(pause < period - waited ? pause : period - waited, cancellationToken);
            waited += pause;
            bool isEarly = waited < period;
            if (isEarly && await probe.AskAsync(cancellationToken) is null)
                return true;
            pause *= 1.5;
        }

        return false;
    }

    private void Count(string? fault)
    {
        _wasGood |= fault is null;
        _failures = fault is null ? 0 : _failures + 1;
        _successes = fault is null ? _successes + 1 : 0;
        bool isGood = fault is null && _successes >= (source.Number("successThreshold") ?? 1);
        bool isBad = fault is not null && _failures >= (source.Number("failureThreshold") ?? 3);
        if (isGood && _reported != true)
        {
            _reported = true;
            tell(true, "");
        }
        else if (isBad && _reported != false)
        {
            _reported = false;
            tell(false, fault!);
        }
    }
}
