using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The units in which work reports its progress.</summary>
internal enum WorkUnit
{
    TransferredByte,
    WrittenByte,
    ReplayedEntry,
    CleanupStep,
    Request,
}

/// <summary>Runs work whose duration grows with the data. It logs the progress every minute, and fails only if there
/// has been none for a long time. The work finds its watch through the async context.</summary>
public sealed class WorkWatch(TextWriter log, TimeProvider clock)
{
    /// <summary>Longer than all retries of a request to a store, whose error says more.</summary>
    internal const int IdleMinutesMax = 30;

    private static readonly AsyncLocal<WorkWatch?> Current = new();

    private static readonly string[] UnitNames =
        ["bytes transferred", "bytes unpacked", "entries replayed", "cleanup steps", "requests"];

    private readonly long[] _counts = new long[UnitNames.Length];

    /// <summary>A database is read through a mapping, so only the kernel can count that progress.</summary>
    internal Func<long> DiskBytes { get; init; } = ProcessReads.CountBytes;

    /// <exception cref="CommandFailedException">The work is stuck. It is cancelled, but is not awaited, because a hung
    /// volume blocks its thread.</exception>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        Current.Value = this;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var timer = new PeriodicTimer(TimeSpan.FromMinutes(1), clock);
        CancellationToken token = stop.Token;
        string before = Describe();
        using IDisposable? shown = TerminalProgress.Show(Describe);
        bool isShownInLog = shown is not null && log == Console.Error;
        Task<T> running = Task.Run(() => work(token), CancellationToken.None);
        for (int minutes = 1, idle = 0; idle < IdleMinutesMax; minutes++)
        {
            await Task.WhenAny(running, timer.WaitForNextTickAsync(CancellationToken.None).AsTask());
            if (running.IsCompleted)
                return await running;
            string now = Describe();
            idle = now == before ? idle + 1 : 0;
            before = now;
            string elapsed = GoDuration.Format(TimeSpan.FromMinutes(minutes));
            if (!isShownInLog)
                await log.WriteLineAsync($"progress after {elapsed}: {now}", CancellationToken.None);
        }

        await stop.CancelAsync();
        throw new CommandFailedException(
            $"the command has made no progress for {IdleMinutesMax}m0s ({before}); check its volumes and the network");
    }

    /// <summary>Does nothing if the caller is not watched.</summary>
    internal static void Note(WorkUnit unit, long count = 1)
    {
        if (Current.Value is { } watch)
            Interlocked.Add(ref watch._counts[(int)unit], count);
    }

    private string Describe()
    {
        List<string> parts = [];
        for (int unit = 0; unit < _counts.Length; unit++)
        {
            if (Interlocked.Read(ref _counts[unit]) is > 0 and var count)
                parts.Add($"{count} {UnitNames[unit]}");
        }

        parts.Add($"{DiskBytes() >> 20} MiB read from disk");
        return string.Join(", ", parts);
    }
}
