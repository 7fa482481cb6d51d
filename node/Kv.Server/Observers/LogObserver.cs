using System.Diagnostics;
using Kv.Files.Log;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Counts and times WAL writes and syncs. Used only by the log lane.</summary>
internal sealed class LogObserver(DiskMetrics metrics, ILogger log) : ILogObserver
{
    private long _start;

    /// <summary>A sync that takes longer is logged. etcd uses the same threshold.</summary>
    public TimeSpan SlowSync { get; init; } = TimeSpan.FromSeconds(1);

    public void OnWriting() => _start = Stopwatch.GetTimestamp();

    public void OnWritten(int bytes)
    {
        metrics.WalWrite.ObserveSince(_start);
        metrics.WalBytes.Add(bytes);
    }

    public void OnSyncStarting() => _start = Stopwatch.GetTimestamp();

    public void OnSynced()
    {
        TimeSpan took = Stopwatch.GetElapsedTime(_start);
        metrics.WalSync.Observe(took);
        if (took > SlowSync)
            Log.SlowSync(log, took, SlowSync);
    }
}
