using Kv.Raft;

namespace Kv.Replication;

/// <summary>Concludes that a running member or its cluster has lost entries, for example because a directory is an
/// older copy. The leader then contradicts the member's log with every heartbeat, and can send it nothing. Single
/// messages prove nothing, because they may come from a faulty peer. Not thread-safe.</summary>
public sealed class LostEntryWatch(TimeProvider time, TimeSpan electionTimeout)
{
    private const int Timeouts = 3;

    private Contradiction _first;
    private long _firstAt;
    private long _lastAt;

    public DatabaseDamage? OnFound(Contradiction found)
    {
        if (found.Kind == ContradictionKind.FollowerIsAhead)
            return null;
        if (found != _first || time.GetElapsedTime(_lastAt) > electionTimeout)
            (_first, _firstAt) = (found, time.GetTimestamp());
        _lastAt = time.GetTimestamp();
        return time.GetElapsedTime(_firstAt) < Timeouts * electionTimeout ? null : Describe(found);
    }

    private static DatabaseDamage Describe(Contradiction found)
    {
        bool isAhead = found.Kind == ContradictionKind.CommittedDiffers;
        string finding = isAhead
            ? $"this member has committed another entry {found.Index} than its leader has, so some members "
                + "have been restored or have gone back to older data, and others have not"
            : $"the WAL ends at index {found.LastIndex}, but this member has acknowledged entry {found.Index}";
        return new DatabaseDamage(finding, DamageKind.Log) { IsAhead = isAhead };
    }
}
