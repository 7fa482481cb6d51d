namespace Kv.Operator.Clusters.Model;

/// <summary>The decisions that the operator saves in a cluster's status because it cannot derive them from observation.
/// Each is saved before it is carried out.</summary>
public sealed record ClusterRecord
{
    /// <summary>The cluster ID; 0 until the cluster has formed. Bootstrapping is allowed only while it is 0, even if
    /// all pods are missing. Only a recovery from a snapshot resets it.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>The number for the next member's name.</summary>
    public int NextSerial { get; init; }

    public IReadOnlyList<MemberRecord> Members { get; init; } = [];

    /// <summary>When the operator last compacted because a database was full.</summary>
    public DateTimeOffset? CompactedAt { get; init; }

    /// <summary>The store's revision at that compaction.</summary>
    public long CompactedRevision { get; init; }

    /// <summary>Since when a failed member's replacement has been outstanding.</summary>
    public DateTimeOffset? ReplacingSince { get; init; }

    /// <summary>When the operator last cancelled a move to a better node.</summary>
    public DateTimeOffset? MoveFailedAt { get; init; }

    /// <summary>Since when fewer than a quorum of voters are known to be healthy.</summary>
    public DateTimeOffset? QuorumLostSince { get; init; }

    /// <summary>The recovery in progress, if any.</summary>
    public RecoveryRecord? Recovery { get; init; }

    public PastRecovery? LastRecovery { get; init; }

    /// <summary>When the last original member of the adopted etcd cluster was found to have left.</summary>
    public DateTimeOffset? AdoptedAt { get; init; }

    /// <summary>The template hash and the member IDs at the last restart of a rolling update. Empty if there was none,
    /// or if the operator has changed the membership since.</summary>
    public string MembersBeforeRoll { get; init; } = "";

    public FailedRollout? FailedRollout { get; init; }

    /// <summary>The snapshot for the current upgrade; null if there is no upgrade, or if it has not started.</summary>
    public UpgradeSnapshot? UpgradeSnapshot { get; init; }

    /// <summary>Null until the cluster has formed.</summary>
    public TlsRecord? Tls { get; init; }

    /// <summary>Null while the cluster is awake.</summary>
    public HibernationRecord? Hibernation { get; init; }

    /// <summary>The ID that the cluster had when it last became a standby; 0 if it never has.</summary>
    public ulong SetAside { get; init; }

    public MemberRecord? Find(string name) => Members.FirstOrDefault(member => member.Name == name);

    /// <summary>Returns a copy with this member replaced, or appended if it is new.</summary>
    public ClusterRecord With(MemberRecord changed) => this with
    {
        Members = Find(changed.Name) is null
            ? [.. Members, changed]
            : [.. Members.Select(member => member.Name == changed.Name ? changed : member)],
    };

    /// <summary>What outlives the members and their ID.</summary>
    public ClusterRecord WithoutCluster() =>
        new() { NextSerial = NextSerial, AdoptedAt = AdoptedAt, LastRecovery = LastRecovery, SetAside = SetAside };

    /// <summary>Clears the rolling update's saved membership. Call it before the operator itself changes the
    /// membership.</summary>
    public ClusterRecord ExpectingChange() => this with { MembersBeforeRoll = "" };

    public ClusterRecord Change(string name, Func<MemberRecord, MemberRecord> change) =>
        Find(name) is { } member ? With(change(member)) : this;

    /// <summary>Changes a member's phase. A moving member that returns to Ready marks its move as failed.</summary>
    public ClusterRecord Enter(ClusterAction.EnterPhase enter, DateTimeOffset now)
    {
        bool isCancelled = enter.Phase == MemberPhase.Ready && Find(enter.Member)?.Cause == ReplacementCause.Placement;
        ClusterRecord changed = ExpectingChange().Change(
            enter.Member,
            member => member with { Phase = enter.Phase, Cause = enter.Cause, Since = now, Reason = enter.Why });
        return isCancelled ? changed with { MoveFailedAt = now } : changed;
    }

    /// <summary>Gives a member a template. If that has failed before, this is another attempt.</summary>
    public ClusterRecord Rolling(string name, string template) =>
        Change(name, member => member with { RolledTo = template }) with
        {
            FailedRollout = FailedRollout?.Template == template ? FailedRollout with { At = null } : FailedRollout,
        };

    /// <summary>Takes a template back from a member, and ends the rollout.</summary>
    public ClusterRecord Failing(string name, FailedRollout failure) =>
        Rolling(name, "") with { FailedRollout = failure, MembersBeforeRoll = "" };

    public ClusterRecord Without(string name) =>
        this with { Members = [.. Members.Where(member => member.Name != name)] };

    /// <summary>Formats the template hash and membership for <see cref="MembersBeforeRoll"/>.</summary>
    internal static string FormatRoll(string template, string members) => $"{template} {members}";
}
