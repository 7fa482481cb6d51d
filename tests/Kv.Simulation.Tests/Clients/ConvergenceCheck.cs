using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store;

namespace Kv.Simulation.Tests.Clients;

/// <summary>Waits, with a timeout, for a healed cluster to converge, then checks that all stores are identical.
/// </summary>
internal sealed class ConvergenceCheck(SimulatedWorld world, Cluster cluster, MembershipClient membership)
{
    private const int CommitRoundsMax = 20;

    // An odd interval, so that polling never aligns with the members' ticks.
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(173.205);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(120);

    /// <summary>By default longer than any request timeout, so all pending requests have finished by then.</summary>
    public TimeSpan Quiet { get; init; } = TimeSpan.FromSeconds(10);

    public void Reach()
    {
        world.RunFor(Quiet);
        Require(AgreeOnMembers, "agree on who is in the cluster");
        Require(AreAlike, "come to the same index under one leader");
    }

    /// <summary>Members at the same index must have identical stores. Compares both the key hash and the hash of the
    /// whole page file.</summary>
    public void RequireEqual()
    {
        for (int round = 1; !TryCommitAll(); round++)
        {
            if (round == CommitRoundsMax)
                throw new SimulationFailedException("the healed members do not stop applying entries");
        }

        string[] found = [.. cluster.Running.Select(Describe)];
        if (found.Distinct().Skip(1).Any())
        {
            throw new SimulationFailedException("members at one index differ:\n  " + string.Join(
                "\n  ", cluster.Running.Zip(found, static (process, what) => $"member {process.Host.Id}: {what}")));
        }
    }

    // A lease can expire, or a leader be elected, at any time. If that adds an entry after the commits, only some of
    // the page files have it yet, so the commits must be repeated.
    private bool TryCommitAll()
    {
        Require(AreIdle, "finish compacting");
        ulong committed = cluster.Running.Min(static process => process.Member.Store.Backend.ConsistentIndex);
        foreach (MemberProcess process in cluster.Running)
            process.Do(() => process.Member.Store.Backend.ForceCommit());
        Require(AreIdle, "commit");
        Require(AreAlike, "stay alike");
        return committed == cluster.Rules.LastApplied;
    }

    private void Require(Func<bool> isSo, string what)
    {
        if (world.RunUntil(isSo, Look, WaitTimeout))
            return;
        throw new SimulationFailedException($"the healed members do not {what}:\n  " + string.Join(
            "\n  ", cluster.Hosts.Select(Describe)));
    }

    // Also stops removed members that never learned of their removal, and starts newly added members.
    private bool AgreeOnMembers()
    {
        MemberProcess? leader = Leader();
        if (leader is null || leader.View.Applied < cluster.Rules.LastApplied)
            return false;
        IReadOnlyList<ClusterMember> known = leader.Member.Store.Members.Members;
        membership.Settle(known);
        ulong[] members = [.. known.Select(static member => member.Id).Order()];
        foreach (Host host in cluster.Hosts.Where(host => !members.Contains(host.Id)))
            host.Retire();
        return cluster.Running.Select(static process => process.Host.Id).SequenceEqual(members);
    }

    private bool AreAlike()
    {
        MemberProcess? leader = Leader();
        return leader is not null
            && cluster.Hosts.All(static host => host.Process is not null)
            && cluster.Running.All(process =>
                process.View.Leader == leader.Member.Id
                && process.View.Applied == cluster.Rules.LastApplied
                && process.IsIdle);
    }

    private bool AreIdle() => cluster.Running.All(static process =>
        process.IsIdle && process.Member.Store.Kv.IsCompactionIdle);

    private MemberProcess? Leader() => cluster.Running
        .Where(static process => process.View.IsLeader)
        .MaxBy(static process => process.View.Term);

    private static string Describe(MemberProcess process)
    {
        StoreParts store = process.Member.Store;
        KvError error = store.Kv.HashKv(0, out KeyValueHash hash);
        return $"index {store.Backend.ConsistentIndex}, revision {store.Kv.CurrentRevision}, compacted "
            + $"{store.Kv.CompactRevision}, keys {error} {hash.Hash:x8}, "
            + $"file {BackendHash.Compute(store.Backend):x8}, state {process.ReportStates().Hashes[^1].Hash:x8}";
    }

    private static string Describe(Host host) => host.Process is { } process
        ? $"member {host.Id}: term {process.View.Term}, leader {process.View.Leader}, committed "
            + $"{process.View.Committed}, applied {process.View.Applied}, idle {process.IsIdle}, members "
            + string.Join(' ', process.Member.Store.Members.Members.Select(static member =>
                member.IsLearner ? $"({member.Id})" : $"{member.Id}"))
        : $"host {host.Id}: no process";
}
