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

/// <summary>Carries out the steps of <see cref="RepairProtocol"/> for a running member.</summary>
internal sealed class DifferenceResolver(
    OpenedMember member,
    StoreMaintenance maintenance,
    RequestProposer proposer,
    PeerHashClient peers,
    DamageHandler damage,
    AppliedStates states,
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
        CorruptionLog.HashesDiffer(log, own.Revision, own.CompactRevision, first.Vote.Describe());
        foreach (CheckStep step in RepairProtocol.OnDifference(member.MemberId, first.Vote))
            await RunAsync(step, own, cancellationToken);
    }

    /// <summary>Compares the members' states at one applied index, and acts if this member is outvoted.</summary>
    public async Task<HashVote> CompareStatesAsync(CancellationToken cancellationToken)
    {
        HashVote vote = await peers.CompareStatesAsync(ReportStates(), cancellationToken);
        if (vote.HasDifference)
            CorruptionLog.StatesDiffer(log, vote.Subject, vote.Describe());
        foreach (CheckStep step in RepairProtocol.OnVote(member.MemberId, vote))
            await RunAsync(step, own: default, cancellationToken);
        return vote;
    }

    public async Task<bool> CheckAsync(long? revision, CancellationToken cancellationToken)
    {
        foreach (CheckStep step in RepairProtocol.OnAsked(member.MemberId, compares: revision is not null))
        {
            if (step is CheckStep.Compare compare)
                compare.Vote = await CompareAtAsync(revision!.Value, cancellationToken);
            else
                await RunAsync(step, own: default, cancellationToken);
        }

        return !damage.IsFound;
    }

    public StateReport ReportStates() => states.Report(member.Marks);

    // Listing the alarms changes nothing, and etcd's members know that entry.
    public async Task<ulong?> CommitBarrierAsync()
    {
        try
        {
            await proposer.ProposeAsync(new InternalRaftRequest { Alarm = new AlarmRequest() });
            await maintenance.CommitAsync();
            using var store = StoreSnapshot.Begin(member.Store.Backend);
            return store.Index;
        }
        catch (RpcException)
        {
            return null;
        }
    }

    public async Task<StoreSnapshot?> OpenDatabaseAsync(NodeId asker)
    {
        await maintenance.CommitAsync();
        if (damage.IsFound)
            return null;
        CorruptionLog.SendingDatabase(log, MemberIds.ToText(asker.Value));
        return StoreSnapshot.Begin(member.Store.Backend);
    }

    // Only steps that compare the keys use the member's own hash.
    private async Task RunAsync(CheckStep step, KeyValueHash own, CancellationToken cancellationToken)
    {
        // A member that is leaving decides nothing more.
        if (damage.IsFound)
            return;
        switch (step)
        {
            case CheckStep.CheckRows check:
                check.Damage = await CheckRowsAsync(cancellationToken);
                break;
            case CheckStep.Compare compare:
                compare.Vote = await VoteOnAsync(own, cancellationToken);
                break;
            case CheckStep.Ask ask:
                long? revision = ask.Compares ? HashComparison.RevisionToAsk(own) : null;
                ask.AllInsist = await peers.AllInsistAsync(ask.Peers, revision, cancellationToken);
                break;
            case CheckStep.Leave leave:
                damage.OnFound(leave.Damage);
                break;
            case CheckStep.RaiseAlarm alarm:
                await RaiseAsync(own, alarm.Vote);
                break;
        }
    }

    private async Task<HashVote?> CompareAtAsync(long revision, CancellationToken cancellationToken)
    {
        using OneAtATime.Exit exit = await _comparing.EnterAsync(cancellationToken);
        if (damage.IsFound)
            return null;
        (KvError error, KeyValueHash own) =
            await StoreScans.HashAsync(member.Store.Kv, revision, HashSource.Memory, cancellationToken);
        return error == KvError.None ? await VoteOnAsync(own, cancellationToken) : null;
    }

    // The protocol has steps of its own in which the members check their files.
    private async Task<HashVote> VoteOnAsync(KeyValueHash own, CancellationToken cancellationToken) =>
        (await peers.CompareAsync(own, HashSource.Memory, isPatient: true, cancellationToken)).Vote;

    private async Task<DatabaseDamage?> CheckRowsAsync(CancellationToken cancellationToken)
    {
        using OneAtATime.Exit exit = await _reading.EnterAsync(cancellationToken);
        await maintenance.CommitAsync().WaitAsync(cancellationToken);
        return await StoreScans.RunAsync(() => CheckRows(cancellationToken), cancellationToken);
    }

    private DatabaseDamage? CheckRows(CancellationToken cancellationToken)
    {
        try
        {
            member.Store.Backend.CheckRows(cancellationToken);
            return null;
        }
        catch (CorruptDataException found)
        {
            return DatabaseDamage.Of(found);
        }
    }

    private async Task RaiseAsync(KeyValueHash own, HashVote vote)
    {
        string self = MemberIds.ToText(member.MemberId);
        if (vote.Majority.Count == 0)
        {
            CorruptionLog.NobodyKnowsWho(log, self, own.Revision, own.CompactRevision, own.Hash);
            CorruptionLog.NeedsPerson(log, own.Revision, vote.Describe());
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
