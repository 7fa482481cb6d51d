using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Proves that an archive restores: it asks the cluster for its hash, waits until the archive has that
/// revision, replays the log up to it, and compares.</summary>
public sealed class ArchiveVerifier(ArchiveFolder folder, ClusterAccess cluster)
{
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(1);

    /// <summary>How long to wait for the archiver.</summary>
    public TimeSpan WaitLimit { get; init; } = TimeSpan.FromMinutes(2);

    public async Task<RestorePoint> RunAsync(Replay replay, CancellationToken cancellationToken)
    {
        // List the bases before asking for the hash, so that none of them is newer than the hashed state.
        HashSet<string> earlier =
        [
            .. (await ArchiveContents.ReadAsync(folder, cancellationToken)).All
                .SelectMany(each => each.Bases).Select(each => each.Name),
        ];
        (HashKVResponse live, ulong applied) = await AskAsync(cancellationToken);
        TimelineWindow window = await WaitAsync($"{live.Header.ClusterId:x}", applied, cancellationToken);

        // Start from the second newest base if there is one, so that a whole base interval of log is verified too.
        BaseRecord[] bases = [.. window.Whole.Where(each => earlier.Contains(each.Name))];
        if (window is { Whole.Count: 0, Loss: { } loss })
            throw loss;
        bases = [.. bases.Where(each => each.Recipients == bases[^1].Recipients)]; // Earlier keys may be gone.
        bases = [.. bases.Where(each => each == bases[^1] || !(each.Index < window.End.Change?.Index))];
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

    /// <returns>The hash, and a log index at or after the hashed state.</returns>
    private async Task<(HashKVResponse Hash, ulong Applied)> AskAsync(CancellationToken cancellationToken)
    {
        (HashKVResponse, ulong) answer = default;
        (MemberSession used, _) = await MemberSession.OpenAsync(cluster, cancellationToken, async session =>
        {
            var maintenance = new Maintenance.MaintenanceClient(session.Channel);
            Task<StatusResponse> StatusAsync() => session.CallAsync(
                call => maintenance.StatusAsync(new StatusRequest(), call), SilenceLimit, cancellationToken);
            long dbBytes = (await StatusAsync()).DbSize;
            HashKVResponse hash = await HashAsync(session, dbBytes, cancellationToken);
            answer = (hash, (await StatusAsync()).RaftIndex);
        });
        used.Dispose();
        return answer;
    }

    private static async Task<HashKVResponse> HashAsync(MemberSession session, long dbBytes, CancellationToken token)
    {
        try
        {
            return await session.CallAsync(
                call => MemberHash.AskAsync(new(session.Channel), revision: 0, dbBytes, SilenceLimit, call),
                SilenceLimit,
                token);
        }
        catch (RpcException late) when (late.StatusCode == StatusCode.DeadlineExceeded)
        {
            // The session does not retry this code. Another call would only begin the same pass again.
            throw new RpcException(new Status(StatusCode.Aborted, "the member did not finish its hash in time"));
        }
    }

    private async Task<TimelineWindow> WaitAsync(string clusterId, ulong applied, CancellationToken cancellationToken)
    {
        TimelineWindow? WindowOf(ArchiveReader archive) =>
            archive.Windows.LastOrDefault(each => each.Timeline.Record!.ClusterId == clusterId);
        ArchiveReader archive = await ArchiveWait.OpenAsync(
            folder,
            each => WindowOf(each) is { Damage: null } last && last.End.Last < applied,
            WaitLimit,
            cancellationToken);
        TimelineWindow? window = WindowOf(archive);
        if ((archive.Contents.NewestLoss ?? window?.Damage) is { } damage)
            throw damage;
        if (archive.Contents.Stray is { } stray)
            throw folder.Damage(stray, "is foreign: no archiver writes a file of that name");
        if (window is null)
            throw new CommandFailedException($"{folder.Url} holds no timeline of the cluster {clusterId}");
        return window.End.Last >= applied
            ? window
            : throw new CommandFailedException($"the archive is behind the cluster: the {window}");
    }
}
