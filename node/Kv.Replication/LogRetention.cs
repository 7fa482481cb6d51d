using Kv.Raft;

namespace Kv.Replication;

/// <summary>Decides which applied entries stay in memory for other members, beyond the catch-up entries. A leader keeps
/// those that a slow follower or a silent voter lacks, so that neither needs a snapshot. Its heartbeats ask the
/// followers to keep them too, because a rolling restart moves leadership while a member is away.</summary>
internal sealed class LogRetention(RaftNode raft)
{
    // What an entry takes besides its bytes: an array's header, and a slot in a ring that may be half empty.
    private const int EntryOverheadBytes = 96;

    private ulong _ledTerm;
    private ulong _keptAfterAtElection;
    private ulong _appliedBefore;

    private long LogBytes =>
        raft.LogBytes + ((long)(raft.LastEntry.Index + 1 - raft.FirstIndex) * EntryOverheadBytes);

    /// <summary>Returns the index after which entries must stay, or null if no member needs any.</summary>
    public ulong? KeptAfter(ReplicaOptions options)
    {
        bool hasRoom = LogBytes <= options.SlowMemberBytesMax;
        if (raft.Role != RaftRole.Leader)
            return hasRoom && raft.KeepFrom > 0 ? raft.KeepFrom - 1 : null;

        // A new leader does not know what a silent voter has, so it keeps what it kept as a follower.
        if (_ledTerm != raft.Term)
            (_ledTerm, _keptAfterAtElection) = (raft.Term, raft.FirstIndex - 1);
        ulong? slowest = raft.SlowestMatch;
        long ticks = (long)(options.SilentVoterKept / options.TickInterval);
        if (raft.OldestSilentMatch(ticks, ifUnknown: _keptAfterAtElection) is not { } silent || silent >= slowest)
            return hasRoom ? slowest : null;

        // Without room, the silent voter loses its entries first. That may leave enough room for a slow follower.
        return hasRoom ? silent : slowest;
    }

    /// <summary>Updates what a leader's heartbeats ask for. Members that are less than a tick behind do not count,
    /// so the followers of a healthy cluster keep only their catch-up entries.</summary>
    public void OnTick(ReplicaOptions options)
    {
        if (raft.Role == RaftRole.Leader && options.SilentVoterKept > TimeSpan.Zero)
            raft.KeepFrom = KeptAfter(options) is { } index && index < _appliedBefore ? index + 1 : 0;
        _appliedBefore = raft.Applied;
    }
}
