using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Maintenance;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Store;
using Kvoperator;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Decides when the members' hashes are compared. The leader compares those of compactions, which is nearly
/// free, because they are already computed. Comparing at the current revision makes etcd's members read all keys, so
/// each member does that rarely, after its database has come from a peer, and when a CORRUPT alarm comes or goes.
/// Comparing <see cref="AppliedStates"/> reads nothing, so each member does that every minute.</summary>
internal sealed class CorruptionMonitor(
    OpenedMember member,
    CorruptionMonitor.NodeParts parts,
    PeerHashClient peers,
    DifferenceResolver resolver,
    CorruptionSettings settings,
    TimeProvider time,
    NodeDiagnostics diagnostics)
{
    // An incomplete comparison is repeated after at least this many times its duration.
    private const int RestFactor = 20;

    private const int AttemptsMax = 3;

    private static readonly TimeSpan Look = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StatesInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryMax = TimeSpan.FromHours(1);

    private readonly ILogger _log = diagnostics.Log;
    private readonly DataCheckMetrics _metrics = diagnostics.Metrics.DataChecks;
    private long _lastCompaction;

    /// <summary>Starts the loops, which are canceled when the node stops.</summary>
    /// <param name="initial">The comparison at the start, if there was one.</param>
    public Task[] Start(HashComparison? initial, CancellationToken stop) =>
    [
        CheckOwnAsync(initial, stop),
        CheckStatesAsync(stop),
        RepeatOnLeaderAsync(settings.CompactionInterval, CheckCompactionsAsync, stop),
        RepeatOnLeaderAsync(settings.CurrentInterval, CheckCurrentAsync, stop),
    ];

    /// <summary>Compares at the current revision, and acts on a difference.</summary>
    public async Task<HashVote> CompareCurrentAsync(HashSource source, CancellationToken stop)
    {
        long start = time.GetTimestamp();
        for (int attempt = 1; ; attempt++)
        {
            ulong applied = parts.View.Applied;
            (KvError error, KeyValueHash own) =
                peers.HasPeers ? await StoreScans.HashAsync(member.Store.Kv, 0, source, stop) : (KvError.None, default);
            Invariant.Require(error == KvError.None);
            HashComparison comparison = await peers.CompareAsync(own, source, isPatient: true, stop);

            bool isCheapToRepeat = attempt < AttemptsMax && time.GetElapsedTime(start) < Look;
            if (comparison.HasMetCompaction && !comparison.Vote.HasDifference && isCheapToRepeat)
                continue;
            await ConcludeAsync(comparison, applied, stop);
            return comparison.Vote;
        }
    }

    // Counts ticks instead of reading a clock, which may be set.
    private async Task CheckOwnAsync(HashComparison? initial, CancellationToken stop)
    {
        TimeSpan period = settings.DataCheckTime ?? TimeSpan.MaxValue;
        TimeSpan left = settings.DataCheckTime is null || period < FirstDelay ? period : FirstDelay;
        if (initial is { Vote.IsPassed: true })
        {
            await ConcludeAsync(initial, member.Log.State.Applied, stop);
            left = period;
        }

        bool hasDiffered = initial is { Vote.HasDifference: true };
        if (hasDiffered || member.Marks.IsCopy)
            left = Look;
        ((int, bool) seen, TimeSpan retry) = ((0, false), Look);
        while (true)
        {
            await Task.Delay(Look, time, stop);
            left -= Look;
            (int, bool) reasons = (parts.Snapshots.AdmittedCount, member.Store.Alarms.IsCorrupt);
            if (seen != reasons)
                (seen, left, retry) = (reasons, Look, Look);
            if (left > TimeSpan.Zero)
                continue;

            // Reading the files is the scrubber's job, unless damage in one could explain a difference or an alarm.
            HashSource source = hasDiffered || member.Store.Alarms.IsCorrupt ? HashSource.File : HashSource.Memory;
            long start = time.GetTimestamp();
            HashVote vote = await CompareCurrentAsync(source, stop);
            hasDiffered = vote.HasDifference;
            bool isDone = vote.IsPassed && !member.Marks.IsCopy;
            long rest = Math.Max(2 * retry.Ticks, RestFactor * time.GetElapsedTime(start).Ticks);
            retry = isDone ? Look : TimeSpan.FromTicks(Math.Min(rest, RetryMax.Ticks));
            left = isDone || period < retry ? period : retry;
        }
    }

    // The first comparisons follow each other quickly, because a member shares no index with the others until it has
    // caught up.
    private async Task CheckStatesAsync(CancellationToken stop)
    {
        for (TimeSpan rest = Look; settings.DataCheckTime is { } most; rest = Shorter(rest * 2, StatesInterval))
        {
            await Task.Delay(Shorter(rest, most), time, stop);
            await resolver.CompareStatesAsync(stop);
        }

        static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
    }

    // This is etcd's --corrupt-check-time, which people set to have the files read.
    private async Task CheckCurrentAsync(CancellationToken stop) =>
        CorruptionLog.FinishedPeerCheck(_log, (await CompareCurrentAsync(HashSource.File, stop)).Compared.Count() - 1);

    // Compares at the newest compaction at which all members have a hash.
    private async Task CheckCompactionsAsync(CancellationToken stop)
    {
        KeyValueHash[] hashes =
        [
            .. member.Store.Kv.CompactionHashes.Where(hash => hash.Revision > _lastCompaction)
                .OrderByDescending(hash => hash.Revision),
        ];
        if (hashes.Length == 0)
            return;

        CorruptionLog.StartingCompactionCheck(_log, MemberIds.ToText(member.MemberId));
        int count = 0;
        bool isFinal = false;
        while (!isFinal && count < hashes.Length)
            isFinal = await CheckCompactionAsync(hashes[count++], stop);
        CorruptionLog.FinishedCompactionCheck(_log, count);
    }

    // Returns true if older compactions need not be checked.
    private async Task<bool> CheckCompactionAsync(KeyValueHash own, CancellationToken stop)
    {
        HashComparison comparison = await peers.CompareAsync(own, HashSource.Memory, isPatient: true, stop);
        int count = comparison.Replies.Count;
        foreach (HashReply skipped in comparison.Replies)
        {
            if (HashComparison.Comparable(own, skipped.Hash) is not null)
                continue;
            string reason = skipped.Hash is { } peer
                ? $"the peer's CompactRevision {peer.CompactRevision} doesn't match leader's CompactRevision "
                    + $"{own.CompactRevision}"
                : "no response";
            CorruptionLog.SkippedPeer(
                _log, count, MemberIds.ToText(member.MemberId), MemberIds.ToText(skipped.Member), reason);
        }

        if (comparison.Vote.IsPassed)
        {
            CorruptionLog.CheckedWholeCluster(_log, count, own.Revision, own.CompactRevision);
            _lastCompaction = Math.Max(_lastCompaction, own.Revision);
        }
        else if (!comparison.Vote.HasDifference)
        {
            CorruptionLog.SkippedRevision(_log, comparison.PeersCompared, count, own.Revision, own.CompactRevision);
        }

        // An old hash says nothing about a file that has arrived since.
        await ConcludeAsync(comparison, applied: 0, stop);
        return comparison.Vote.IsPassed || comparison.Vote.HasDifference;
    }

    private static ComparedHashes Describe(HashComparison comparison)
    {
        var described = new ComparedHashes { Revision = comparison.Own.Revision };
        foreach (MemberHash each in comparison.Vote.Members)
        {
            var compared = new ComparedHash { MemberId = each.Member, IsCopy = each.IsCopy };
            if (each.Hash is { } hash)
                compared.Hash = hash;
            described.Members.Add(compared);
        }

        return described;
    }

    private async Task ConcludeAsync(HashComparison comparison, ulong applied, CancellationToken stop)
    {
        if (comparison.PeersCompared > 0)
            _metrics.LastComparison = Describe(comparison);
        if (comparison.Vote.Confirms(member.MemberId))
        {
            HashVote states = await resolver.CompareStatesAsync(stop);
            if (RepairProtocol.ConfirmsCopy(member.MemberId, comparison.Vote, states))
                member.Marks.ConfirmCopy(applied);
            if (comparison.Vote.IsPassed && !states.HasDifference)
                DataCheckMetrics.SetToNow(_metrics.Peers, time);
        }

        if (comparison.Vote.HasDifference)
            await resolver.ResolveAsync(comparison, stop);
    }

    private async Task RepeatOnLeaderAsync(
        TimeSpan? interval, Func<CancellationToken, Task> check, CancellationToken stop)
    {
        while (interval is { } rest)
        {
            await Task.Delay(rest, time, stop);
            if (parts.View.IsLeader && peers.HasPeers)
                await check(stop);
        }
    }

    /// <summary>The node components that the checks depend on.</summary>
    internal sealed record NodeParts(ReplicaView View, SnapshotFiles Snapshots);
}
