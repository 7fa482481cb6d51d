using System.Diagnostics;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Maintenance;

/// <summary>A point-in-time view of the page file, held while a snapshot is sent to a client. Dispose it even if the
/// transfer fails.</summary>
internal sealed class SnapshotReader : IDisposable
{
    private readonly ReadTransaction _read;
    private readonly Histogram _times;
    private readonly ILogger _log;
    private readonly long _start = Stopwatch.GetTimestamp();

    public SnapshotReader(ReadTransaction read, Histogram times, ILogger log)
    {
        _read = read;
        _times = times;
        _log = log;
        Log.SendingSnapshot(log, read.Bytes, HumanBytes.Format(read.Bytes));
    }

    public long Bytes => _read.Bytes;

    /// <summary>Reads into <paramref name="piece"/> from <paramref name="offset"/> and returns the number of bytes
    /// read.</summary>
    public int Read(long offset, Span<byte> piece) => _read.ReadSnapshot(offset, piece);

    /// <summary>Logs that the whole snapshot was sent.</summary>
    public void OnSent() => Log.SentSnapshot(
        _log, _read.Bytes, HumanBytes.Format(_read.Bytes), Stopwatch.GetElapsedTime(_start));

    public void Dispose()
    {
        _times.ObserveSince(_start);
        _read.Dispose();
    }
}
