using Kv.Files;
using Kv.Primitives;
using Kv.Replication;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Watches the free space for as long as the member has <see cref="RepairLeftovers"/>.</summary>
internal sealed partial class LeftoverMonitor(IDisk disk, MemberFiles files, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly RepairLeftovers _leftovers = new(disk, files, DiskSpaceCheck.FreeBytesAt);
    private bool _hasWarned;
    private bool _hasFailed;

    /// <summary>Call before the files are opened, which fails on a full volume.</summary>
    public void MakeRoomToStart() => Check(databaseBytes: null);

    /// <summary>Returns when the node stops or no leftover remains. Only a start creates new ones.</summary>
    public async Task RunAsync(Backend database, TimeProvider time, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && Check(database.FileBytes))
            await Task.Delay(Interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Returns whether leftovers may remain.
    private bool Check(long? databaseBytes)
    {
        try
        {
            while (_leftovers.DeleteOneIfNeeded(databaseBytes) is { } path)
                CorruptionLog.DeletedDamaged(log, path);
            if (!_hasWarned && _leftovers.IsOutvotedInTheWay(databaseBytes ?? 0))
            {
                _hasWarned = true;
                KeptOutvoted(log, files.OutvotedPageFile);
            }

            return !_leftovers.IsEmpty;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
                FailedToCheck(log, fault.Message);
            _hasFailed = true;
            return true;
        }
    }

    [LoggerMessage(
        LogLevel.Warning,
        "the volume is short of space, but an outvoted database is never deleted; move it away, or expand the volume")]
    private static partial void KeptOutvoted(ILogger log, string path);

    [LoggerMessage(LogLevel.Warning, "failed to check or delete the files of earlier repairs")]
    private static partial void FailedToCheck(ILogger log, string error);
}
