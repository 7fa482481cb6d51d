using Etcdserverpb;
using Grpc.Core;
using Kv.Files;
using Kv.Peers;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Maintenance;
using Kv.Server.Opening;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Corruption;

/// <summary>Finds the damaged member when hashes differ, so that it repairs itself. The CORRUPT alarm stops all writes,
/// so it is raised only if the difference remains: if the outvoted member is etcd, which cannot repair itself, or if no
/// majority agrees on a hash.</summary>
/// <remarks>Any member can start a comparison (<see cref="CorruptionMonitor"/>) by asking all peers for their hash at
/// one revision. If the hashes differ, it first checks its own rows against its checksum. It then sends <c>POST
/// /members/check</c> to the suspects: the outvoted members, or all compared members if there is no majority. Each
/// suspect checks its rows and runs its own comparison. A member accepts being outvoted only after the members of the
/// majority have passed their own checksums, because one fault can hit several members. If a peer does not answer in
/// time, nothing is decided, and a later comparison tries again. If no suspect reports damage and a second comparison
/// still differs, the alarm is raised. A damaged member records the damage in its data directory, and restarts
/// (<see cref="DamageHandler"/>). The new process fetches a peer's file with <c>GET /members/database</c>
/// (<see cref="StartupRepair"/>), verifies it, and sets the old file aside. It keeps its ID and its WAL, so no vote or
/// committed entry is lost. After a crash, the next start repeats the repair; <c>DatabaseRepair</c> lists the steps.
/// The new file is marked as a copy, which does not count towards a majority until a comparison confirms it, because it
/// may share the damage of its source.</remarks>
internal sealed class DifferenceResolver(
    OpenedMember member,
    StoreMaintenance maintenance,
    RequestProposer proposer,
    PeerHashClient peers,
    DamageHandler damage,
    ILogger log) : IPeerRepairs
{
    // etcd uses member ID 0 when the corrupt member cannot be identified.
    private const ulong UnknownMember = 0;

    // Lock order: the holder of one of these waits only for those declared below it, on this member or on a peer. So
    // members that check each other cannot deadlock.
    private readonly OneAtATime _resolving = new();
    private readonly OneAtATime _comparing = new();
    private readonly OneAtATime _reading = new();

    /// <summary>Acts on a comparison that found a difference.</summary>
    public async Task ResolveAsync(HashComparison first, CancellationToken cancellationToken)
    {
        using OneAtATime.Exit exit = await _resolving.EnterAsync(cancellationToken);
        KeyValueHash own = first.Own;
        CorruptionLog.HashesDiffer(log, own.Revision, own.CompactRevision, first.Describe());
        if (!await HasSoundRowsAsync(cancellationToken) || await IsOutvotedAsync(first, cancellationToken))
            return;
        long revision = HashComparison.RevisionToAsk(own);
        if (!await peers.AllInsistAsync(first, SuspectsOf(first.Vote), revision, cancellationToken))
            return;

        // A suspect may have repaired itself before it was asked.
        HashComparison second = await peers.CompareAsync(own, isPatient: true, cancellationToken);
        bool isSame = second.Vote.Compared.SequenceEqual(first.Vote.Compared);
        if (isSame && second.DamageOf(member.MemberId) is null)
            await RaiseAsync(second);
    }

    public async Task<bool> CheckAsync(long? revision, CancellationToken cancellationToken)
    {
        if (!await HasSoundRowsAsync(cancellationToken))
            return false;
        if (revision is not { } at)
            return true;
        using OneAtATime.Exit exit = await _comparing.EnterAsync(cancellationToken);
        (KvError error, KeyValueHash own) = await Task.Run(
            () => (member.Store.Kv.HashKv(at, out KeyValueHash computed), computed), cancellationToken);
        return error != KvError.None || !await IsOutvotedAsync(
            await peers.CompareAsync(own, isPatient: true, cancellationToken), cancellationToken);
    }

    public async Task<StoreSnapshot?> OpenDatabaseAsync(NodeId asker)
    {
        await maintenance.CommitAsync();
        if (damage.IsFound)
            return null;
        CorruptionLog.SendingDatabase(log, MemberIds.ToText(asker.Value));
        return StoreSnapshot.Begin(member.Store.Backend);
    }

    private static IEnumerable<MemberHash> SuspectsOf(HashVote vote) =>
        vote.Majority.Count > 0 ? vote.Outvoted : vote.Compared;

    private async Task<bool> HasSoundRowsAsync(CancellationToken cancellationToken)
    {
        using OneAtATime.Exit exit = await _reading.EnterAsync(cancellationToken);
        try
        {
            await maintenance.CommitAsync().WaitAsync(cancellationToken);
            await Task.Run(member.Store.Backend.CheckRows, cancellationToken);
            return !damage.IsFound;
        }
        catch (CorruptDataException found)
        {
            damage.OnFound(DatabaseDamage.Of(found));
            return false;
        }
    }

    private async Task<bool> IsOutvotedAsync(HashComparison comparison, CancellationToken cancellationToken)
    {
        if (await peers.FindVerdictAsync(comparison, cancellationToken) is not { } found)
            return false;
        damage.OnFound(found);
        return true;
    }

    private async Task RaiseAsync(HashComparison comparison)
    {
        (KeyValueHash own, HashVote vote) = (comparison.Own, comparison.Vote);
        string self = MemberIds.ToText(member.MemberId);
        if (vote.Majority.Count == 0)
        {
            CorruptionLog.NobodyKnowsWho(log, self, own.Revision, own.CompactRevision, own.Hash);
            CorruptionLog.NeedsPerson(log, own.Revision, comparison.Describe());
            await RaiseAsync(UnknownMember);
        }

        foreach (MemberHash wrong in vote.Outvoted)
        {
            string id = MemberIds.ToText(wrong.Member);
            CorruptionLog.OtherCompactionHash(
                log, self, own.Revision, own.CompactRevision, own.Hash, wrong.Hash!.Value, id, quorumExist: true);
            CorruptionLog.NeedsRemoval(log, id);
            await RaiseAsync(wrong.Member);
        }
    }

    private async Task RaiseAsync(ulong id)
    {
        if (member.Store.Alarms.Raised(AlarmType.Corrupt).Any(alarm => alarm.MemberID == id))
            return;
        try
        {
            await proposer.ProposeAsync(new InternalRaftRequest
            {
                Alarm = new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Activate,
                    Alarm = AlarmType.Corrupt,
                    MemberID = id,
                },
            });
        }
        catch (RpcException refused)
        {
            // The cluster has no leader. The comparison is repeated.
            CorruptionLog.FailedAlarm(log, MemberIds.ToText(id), refused.Status.Detail);
        }
    }
}
