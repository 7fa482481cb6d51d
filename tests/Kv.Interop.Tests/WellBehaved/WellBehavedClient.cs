using Google.Protobuf;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>A client that repeats a round of calls on its own connection and checks every response. It counts the
/// <see cref="Refusals"/> and tries again. It fails on any other error, and if it makes no progress for 150 seconds.
/// </summary>
public abstract class WellBehavedClient(SingleConnection connection, TimeSpan interval) : IDisposable
{
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(150);

    private readonly CancellationTokenSource _stuck = new();
    private readonly SortedDictionary<string, int> _setbacks = [with(StringComparer.Ordinal)];
    private int _progressCount;

    public SingleConnection Connection => connection;

    /// <summary>Canceled when the client has made no progress for too long.</summary>
    protected CancellationToken Stuck => _stuck.Token;

    /// <summary>Runs until a round succeeds after <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(interval);
        _stuck.CancelAfter(SilenceMax);
        try
        {
            while (!await TryRoundAsync() || !stop.IsCancellationRequested)
                await timer.WaitForNextTickAsync(Stuck);
            await connection.CheckAsync();
        }
        catch (OperationCanceledException) when (Stuck.IsCancellationRequested)
        {
            Assert.Fail($"No progress for {SilenceMax.TotalSeconds} s.");
        }
    }

    public override string ToString() =>
        string.Join("; ", [$"{_progressCount} checked", .. _setbacks.Select(each => $"{each.Value} x {each.Key}")]);

    public void Dispose()
    {
        connection.Dispose();
        _stuck.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Returns false if the round must be repeated.</summary>
    protected abstract Task<bool> RoundAsync();

    /// <summary>Repeats the call if it was rejected before the log. Other errors end the round.</summary>
    protected Task<T> CallAsync<T>(string method, IMessage request)
        where T : IMessage<T>, new() =>
        Refusals.RetryAsync(() => connection.CallAsync<T>(method, request, Stuck), CountIfBeforeLog, Stuck);

    protected void CountProgress()
    {
        _progressCount++;
        _stuck.CancelAfter(SilenceMax);
    }

    protected void CountSetback(string reason) => _setbacks[reason] = _setbacks.GetValueOrDefault(reason) + 1;

    private bool CountIfBeforeLog(ApiException error)
    {
        if (!Refusals.IsBeforeLog(error))
            return false;
        CountSetback(error.Detail);
        return true;
    }

    private async Task<bool> TryRoundAsync()
    {
        try
        {
            if (!await RoundAsync())
                return false;
            CountProgress();
            return true;
        }
        catch (ApiException error) when (Refusals.IsAllowed(connection.Member.Program, error))
        {
            CountSetback(error.Detail);
            return false;
        }
    }
}
