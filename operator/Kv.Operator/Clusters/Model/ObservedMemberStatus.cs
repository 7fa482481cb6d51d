namespace Kv.Operator.Clusters.Model;

/// <summary>The status that one member reported.</summary>
public sealed record ObservedMemberStatus(string Member, ulong Id, ulong ClusterId)
{
    /// <summary>The leader as this member sees it; 0 for none.</summary>
    public ulong LeaderId { get; init; }

    public bool IsLearner { get; init; }

    public ulong RaftIndex { get; init; }

    public ulong AppliedIndex { get; init; }

    public long Revision { get; init; }

    public ulong Term { get; init; }

    /// <summary>The term and index of the last entry in the member's Raft log. This is null if the member's image does
    /// not report them. Such an image also ignores the minimum revision of a restore
    /// (<see cref="RevisionFloor"/>).</summary>
    public (ulong Term, ulong Index)? LastEntry { get; init; }

    /// <summary>Whether a linearizable read through the member succeeded, which proves that it takes part in the
    /// cluster.</summary>
    public bool ServesReads { get; init; }

    /// <summary>The number of consecutive observations in which the member was caught up with the leader.</summary>
    public int CaughtUpObservations { get; init; }

    /// <summary>The member list as this member sees it, in a canonical text form, so that the planner can check that
    /// the members agree. It is empty if the member gave no list.</summary>
    public string MembersSeen { get; init; } = "";

    public long StoreBytes { get; init; }

    public long StoreInUseBytes { get; init; }

    /// <summary>Whether the member rejects writes for lack of memory.</summary>
    public bool IsMemoryFull { get; init; }

    public string Version { get; init; } = "";

    /// <summary>The kv-node release; empty for etcd and for releases before 10.5.0.</summary>
    public string Release { get; init; } = "";

    /// <summary>The time since which the member's database and log have passed all of kv-node's background checks for
    /// damage; null if the member's present process has not finished those checks.</summary>
    public DateTimeOffset? CheckedAt { get; init; }

    /// <summary>When the member replaced a damaged file of its own; null if its present process has repaired no
    /// file.</summary>
    public DateTimeOffset? RepairedAt { get; init; }

    /// <summary>The file ("wal" or "database") that the member reports as damaged or missing while it still serves;
    /// null if it reports no such file.</summary>
    public string? DamagedFile { get; init; }

    /// <summary>The hashes of the members' key-value data, from the last time that this member compared them to detect
    /// corruption; null if its present process has made no comparison.</summary>
    public Kvoperator.ComparedHashes? Hashes { get; init; }

    /// <summary>The fingerprint of the quotas for key prefixes that the member enforces; null if the member's release
    /// has no such quotas.</summary>
    public string? Quotas { get; init; }

    /// <summary>Whether the operator has notified the member that it runs in one of spec.preferredLeaderZones; null if
    /// the member's release does not support a preference for leaders.</summary>
    public bool? IsPreferred { get; init; }

    /// <summary>The ID of the seal that the member reports, or "none" if it is not sealed. This is null if the member's
    /// release does not support seals.</summary>
    public string? Seal { get; init; }

    /// <summary>The clients that have recently used the member's client port while it accepts both TLS and plain text.
    /// This is null if the member's release cannot accept both, or if the operator's user lacks the root
    /// role.</summary>
    public IReadOnlyList<PortUser>? PortUsers { get; init; }

    /// <summary>The number of writes that the member's present process has served, and the total time that they
    /// took.</summary>
    public (long Count, double Seconds) Writes { get; init; }

    /// <summary>The etcd cluster version that the member reports; empty if it reports none.</summary>
    public string ClusterVersion { get; init; } = "";

    /// <summary>The etcd storage version of the member's database; empty if the member reports none, as with etcd
    /// 3.5.</summary>
    public string DataVersion { get; init; } = "";
}
