using Kv.Raft;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Checks;

/// <summary>Invariants that must hold throughout a run, despite crashes. Each term has at most one leader (Raft §5.2).
/// All members apply the same entry at each index (§5.4.3). Members at the same applied index agree on the membership
/// and the quorum.</summary>
internal sealed class ClusterRules(SimulatedWorld world)
{
    private readonly Dictionary<ulong, ulong> _leaders = [];
    private readonly List<AppliedEntry> _applied = [];
    private readonly Dictionary<ulong, (string Members, ulong By)> _members = [];

    public LeaseGuarantees Leases { get; } = new(world);

    /// <summary>The number of terms that had a leader.</summary>
    public int LedTerms => _leaders.Count;

    /// <summary>The last index that any member has applied.</summary>
    public ulong LastApplied => (ulong)_applied.Count;

    /// <summary>Called with the leader's ID the first time that a term's leader is seen.</summary>
    public Action<ulong>? LeaderElected { get; set; }

    /// <summary>Called with each entry, the first time that a member applies it.</summary>
    public Action<Entry>? Committed { get; set; }

    public void OnLeader(ulong member, ulong term)
    {
        if (_leaders.TryAdd(term, member))
        {
            LeaderElected?.Invoke(member);
            return;
        }

        if (_leaders[term] == member)
            return;
        throw new SimulationFailedException($"members {_leaders[term]} and {member} both led in term {term}");
    }

    /// <summary>Checks a member's member list and quorum at an applied index against those of the other members.
    /// </summary>
    public void OnMembers(ulong member, ulong index, string members)
    {
        if (_members.TryAdd(index, (members, member)) || _members[index].Members == members)
            return;
        (string known, ulong by) = _members[index];
        throw new SimulationFailedException(
            $"after index {index} member {by} has the members {known}, and member {member} has {members}");
    }

    public void OnCommitted(ulong member, IReadOnlyList<Entry> entries)
    {
        for (int index = 0; index < entries.Count; index++)
            OnCommitted(member, entries[index]);
    }

    private void OnCommitted(ulong member, in Entry entry)
    {
        var applied = new AppliedEntry(entry.Term, entry.Type, HashOf(entry.Data.Span), member);
        if (entry.Index == LastApplied + 1)
        {
            _applied.Add(applied);
            Committed?.Invoke(entry);
            return;
        }

        if (entry.Index > LastApplied)
            throw new SimulationFailedException($"member {member} applied entry {entry.Index} after {LastApplied}");
        AppliedEntry known = _applied[(int)entry.Index - 1];
        if (known != applied with { By = known.By })
        {
            throw new SimulationFailedException(
                $"at index {entry.Index} member {known.By} applied {known} and member {member} {applied}");
        }
    }

    private static ulong HashOf(ReadOnlySpan<byte> data)
    {
        unchecked
        {
            ulong hash = 14695981039346656037;
            foreach (byte each in data)
                hash = (hash ^ each) * 1099511628211;
            return hash;
        }
    }

    private readonly record struct AppliedEntry(ulong Term, EntryType Type, ulong Hash, ulong By);
}
