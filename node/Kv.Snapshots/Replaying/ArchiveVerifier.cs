using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>Proves that an archive restores: it asks the cluster for its hash, waits until the archive has that
/// revision, replays the log up to it, and compares.</summary>
public sealed class ArchiveVerifier(ArchiveFolder folder, ClusterAccess cluster)
{
    private static readonly TimeSpan HashLimit = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait for the archiver.</summary>
    public TimeSpan WaitLimit { get; init; } = TimeSpan.FromMinutes(2);

    public async Task<RestorePoint> RunAsync(Replay replay, CancellationToken cancellationToken)
    {
        DateTime asked = TimeProvider.System.GetUtcNow().UtcDateTime;
        (HashKVResponse live, ulong applied) = await AskAsync(cancellationToken);
        TimelineWindow window = await WaitAsync($"{live.Header.ClusterId:x}", applied, cancellationToken);

        // The base before the newest is used if there is one, so that a whole interval of log is proven too.
        BaseRecord[] bases = [.. window.Timeline.Bases.Where(each => each.Time < asked)];
        BaseRecord start = bases.Length > 0
            ? bases[Math.Max(0, bases.Length - 2)]
            : throw new CommandFailedException($"the {window} and began after the check; run it again");
        if (bases.Length > 1)
            await replay.BeginAsync(window.Timeline, bases[^1], cancellationToken);
        await replay.BeginAsync(window.Timeline, start, cancellationToken);
        await replay.RunAsync(
            start,
            window.End,
            store => store.Revision > live.HashRevision
                || (store.Revision == live.HashRevision && store.Parts.Kv.CompactRevision >= live.CompactRevision),
            cancellationToken);
        RestorePoint point = replay.Finish();
        return (point.Revision, point.Hash) == (live.HashRevision, live.Hash)
            ? point
            : throw new CommandFailedException(
                $"the timeline {point.Timeline} restores to the hash {point.Hash} at revision {point.Revision}, "
                + $"but the cluster has {live.Hash} at revision {live.HashRevision}");
    }

    /// <returns>The hash, and an entry that is not before the hashed state.</returns>
    private async Task<(HashKVResponse Hash, ulong Applied)> AskAsync(CancellationToken cancellationToken)
    {
        using MemberSession session = (await MemberSession.OpenAsync(cluster, cancellationToken)).Session;
        var maintenance = new Maintenance.MaintenanceClient(session.Channel);
        try
        {
            HashKVResponse hash = await session.CallAsync(
                call => maintenance.HashKVAsync(new HashKVRequest(), call), HashLimit, cancellationToken);
            StatusResponse status = await session.CallAsync(
                call => maintenance.StatusAsync(new StatusRequest(), call), HashLimit, cancellationToken);
            return (hash, status.RaftIndex);
        }
        catch (RpcException fault) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandFailedException(session.Describe(fault));
        }
    }

    private async Task<TimelineWindow> WaitAsync(string clusterId, ulong applied, CancellationToken cancellationToken)
    {
        ArchiveReader archive = await ArchiveReader.OpenAsync(folder, cancellationToken);
        TimelineWindow? window = archive.Windows.LastOrDefault(each => each.Timeline.Record!.ClusterId == clusterId);
        if (archive.Contents.Damage.Append(window?.Damage).FirstOrDefault() is { } damage)
            throw damage;
        if (archive.Contents.Stray is { } stray)
            throw folder.Damage(stray, "is foreign: no archiver writes a file of that name");
        if (window is null)
            throw new CommandFailedException($"{folder.Url} holds no timeline of the cluster {clusterId}");

        long start = TimeProvider.System.GetTimestamp();
        while (window.End.Last < applied)
        {
            string id = window.Timeline.Id;
            if (await folder.TryReadSegmentAsync(id, window.End.Segment + 1, cancellationToken) is { } next)
                window = window with { End = LogEnd.Of(next.Header, next.Sha256) };
            else if (TimeProvider.System.GetElapsedTime(start) < WaitLimit)
                await Task.Delay(Pause, cancellationToken);
            else
                throw new CommandFailedException($"the archive is behind the cluster: the {window}");
        }

        return window;
    }
}
