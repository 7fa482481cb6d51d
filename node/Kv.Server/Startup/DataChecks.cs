using Kv.Files;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Corruption;
using Kv.Server.Observers;
using Kv.Server.Opening;
using Kv.Store;

namespace Kv.Server.Startup;

/// <summary>Sets up the checks of a member's data. Call the methods in the order of their declaration.</summary>
internal sealed class DataChecks(
    NodeConfiguration configuration,
    OpenedMember member,
    PeerClient peers,
    DamageHandler damage,
    NodeDiagnostics diagnostics)
{
    private readonly PeerHashClient _hashes =
        new(member, peers, configuration.Timing.RequestTimeout, TimeProvider.System, diagnostics.Log);

    private HashComparison? _initial;
    private CorruptionMonitor? _monitor;

    /// <summary>Returns false if the member is outvoted, and could not be restarted to repair itself.</summary>
    public async Task<bool> CompareAtStartAsync(CancellationToken stop)
    {
        if (configuration.Corruption.HasInitialCheck)
        {
            _initial = await InitialCorruptionCheck.RunAsync(
                member, _hashes, configuration.Timing.RequestTimeout, diagnostics.Log, stop);
        }

        foreach (CheckStep step in _initial is null ? [] : RepairProtocol.OnVote(member.MemberId, _initial.Vote))
        {
            if (step is CheckStep.Ask ask)
                ask.AllInsist = await _hashes.AllInsistAsync(ask.Peers, revision: null, stop);
            if (step is not CheckStep.Leave { Damage: var found })
                continue;
            CorruptionLog.FailedInitialCheck(diagnostics.Log, found.Finding);
            damage.OnFound(found);
        }

        await damage.Leaving;
        return !damage.IsFound;
    }

    /// <returns>The handler for the peers' check and repair requests.</returns>
    public IPeerRepairs Connect(
        ReplicatedMember replicated,
        NodeServices services,
        PeerNetwork network,
        Action<string, Exception> onFault,
        CancellationToken stop)
    {
        var resolver = new DifferenceResolver(
            member, services.StoreMaintenance, services.Proposals, _hashes, damage, replicated.States, diagnostics.Log);
        _monitor = new CorruptionMonitor(
            member,
            new CorruptionMonitor.NodeParts(replicated.View, network.Snapshots),
            _hashes,
            resolver,
            configuration.Corruption,
            TimeProvider.System,
            diagnostics);
        services.Reconfiguration.IsVerified =
            new LearnerCheck(_monitor, TimeProvider.System, onFault, stop).AdmitsAsync;
        damage.HandOver = () => network.HandOverAsync(services.Leadership, CancellationToken.None);
        var losses = new LostEntryWatch(TimeProvider.System, configuration.Timing.Election);
        replicated.Contradicted += contradiction =>
        {
            // One of two voters can elect no leader without the other, which has every committed entry.
            IReadOnlyList<ClusterMember> members = member.Store.Members.Members;
            bool isOneOfTwo = members.Count > 0 && !RepairProtocol.CanCommitWithout(member.MemberId, members);
            bool isHarmless = isOneOfTwo && contradiction.Kind == ContradictionKind.EntryIsMissing;
            if (!isHarmless && losses.OnFound(contradiction) is { } loss)
                damage.OnFound(loss);
        };
        return resolver;
    }

    /// <summary>Returns when the node stops.</summary>
    public Task RunAsync(IDisk disk, LogLane wal, Action<string, Exception> onFault, CancellationToken stop)
    {
        List<Task> loops = [.. _monitor!.Start(_initial, stop)];
        if (configuration.Corruption.DataCheckTime is { } time)
            loops.Add(new Scrubber(member, disk, wal, time, TimeProvider.System, diagnostics).RunAsync(onFault, stop));
        return Maintenance.BackgroundLoops.RunAsync(onFault, [.. loops]);
    }
}
