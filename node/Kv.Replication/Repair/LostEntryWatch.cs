using Kv.Raft;

namespace Kv.Replication;

/// <summary>Concludes that a running member has lost entries, for example because its directory is an older copy. Its
/// leader then counts on them in every heartbeat, and can send it nothing. Single messages prove nothing, because they
/// may come from a faulty peer. Not thread-safe.</summary>
public sealed class LostEntryWatch(TimeProvider time, TimeSpan electionTimeout)
{
    private const int Timeouts = 3;

    private Contradiction _first;
    private long _firstAt;
    private long _lastAt;

    public DatabaseDamage? OnFound(Contradiction found)
    {
        if (found.Kind != ContradictionKind.EntryIsMissing)
            return null;
        if (found != _first || time.GetElapsedTime(_lastAt) > electionTimeout)
            (_first, _firstAt) = (found, time.GetTimestamp());
        _lastAt = time.GetTimestamp();
        return time.GetElapsedTime(_firstAt) < Timeouts * electionTimeout ? null : new DatabaseDamage(
            $"the WAL ends at index {found.LastIndex}, but this member has acknowledged entry {found.Index}",
            DamageKind.Log);
    }
}
