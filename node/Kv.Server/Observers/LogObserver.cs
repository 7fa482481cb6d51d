using System.Diagnostics;
using Kv.Files.Log;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Counts and times WAL writes and syncs. Used only by the log lane.</summary>
internal sealed class LogObserver(DiskMetrics metrics, ILogger log) : ILogObserver
{
    // etcd uses the same fixed threshold.
    private static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(1);

    private long _start;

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
