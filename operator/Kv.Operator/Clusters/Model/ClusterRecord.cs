namespace Kv.Operator.Clusters.Model;

/// <summary>The record, which holds the decisions that the operator saves in a cluster's status because it cannot
/// derive them from observation. Each decision is saved before it is carried out.</summary>
public sealed record ClusterRecord
{
    /// <summary>The cluster ID; 0 until the cluster has formed. Bootstrapping is allowed only while it is 0, even if
    /// all pods are missing. Only a recovery from a snapshot resets it.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>The number for the next member's name.</summary>
    public int NextSerial { get; init; }

    public IReadOnlyList<MemberRecord> Members { get; init; } = [];

    /// <summary>When the operator last compacted the key history to make room in a full database; null if it never
    /// has.</summary>
    public DateTimeOffset? CompactedAt { get; init; }

    /// <summary>The store's revision when the operator last compacted a full database. Only a higher revision means
    /// that there is new history to compact.</summary>
    public long CompactedRevision { get; init; }

    /// <summary>Since when a failed member has been waiting for its replacement; null if no replacement is
    /// outstanding.</summary>
    public DateTimeOffset? ReplacingSince { get; init; }

    /// <summary>When the operator last cancelled an attempt to move a member to a better Kubernetes node; null if it
    /// never has.</summary>
    public DateTimeOffset? MoveFailedAt { get; init; }

    /// <summary>Since when fewer than a quorum of voters are known to be healthy; null while the cluster has a
    /// quorum.</summary>
    public DateTimeOffset? QuorumLostSince { get; init; }

    /// <summary>The recovery that is replacing the cluster's data; null if none is in progress.</summary>
    public RecoveryRecord? Recovery { get; init; }

    public PastRecovery? LastRecovery { get; init; }

    /// <summary>When the operator saw that the last original member of an adopted etcd cluster had left. It is null
    /// while the adoption is in progress, or if there was none.</summary>
    public DateTimeOffset? AdoptedAt { get; init; }

    /// <summary>The template hash and the member IDs at the last restart of a rolling update, which allow the operator
    /// to notice an unexpected change of the membership. The text is empty if there was no such restart, or if the
    /// operator itself has changed the membership since.</summary>
    public string MembersBeforeRoll { get; init; } = "";

    public FailedRollout? FailedRollout { get; init; }

    /// <summary>The progress of the snapshot that is taken before the members get a new version; null if there is no
    /// upgrade, or if it has not started.</summary>
    public UpgradeSnapshot? UpgradeSnapshot { get; init; }

    /// <summary>The TLS state that the client and peer ports have reached. It is null until the cluster has
    /// formed.</summary>
    public TlsRecord? Tls { get; init; }

    /// <summary>The progress of hibernation. It is null while the cluster runs normally.</summary>
    public HibernationRecord? Hibernation { get; init; }

    /// <summary>The ID that the cluster had before it last gave up its members to become the standby of another
    /// cluster; 0 if it never has.</summary>
    public ulong SetAside { get; init; }

    public MemberRecord? Find(string name) => Members.FirstOrDefault(member => member.Name == name);

    /// <summary>Returns a copy with this member replaced, or appended if it is new.</summary>
    public ClusterRecord With(MemberRecord changed) => this with
    {
        Members = Find(changed.Name) is null
            ? [.. Members, changed]
            : [.. Members.Select(member => member.Name == changed.Name ? changed : member)],
    };

    /// <summary>Returns a record without the cluster ID and the members. Only the fields that must outlive them are
    /// kept, such as the counter for member names.</summary>
    public ClusterRecord WithoutCluster() =>
        new() { NextSerial = NextSerial, AdoptedAt = AdoptedAt, LastRecovery = LastRecovery, SetAside = SetAside };

    /// <summary>Clears the member list that a rolling update has saved, so that the update does not take the next
    /// change of the membership for an unexpected one. Call it before the operator itself changes the
    /// membership.</summary>
    public ClusterRecord ExpectingChange() => this with { MembersBeforeRoll = "" };

    public ClusterRecord Change(string name, Func<MemberRecord, MemberRecord> change) =>
        Find(name) is { } member ? With(change(member)) : this;

    /// <summary>Returns a copy of this record in which a member has entered another phase of its lifecycle, with the
    /// time, the cause and the reason. If a member that was being moved to another node returns to the phase Ready, the
    /// move has been cancelled. That time is saved in <see cref="MoveFailedAt"/>, and delays the next move.</summary>
    public ClusterRecord Enter(ClusterAction.EnterPhase enter, DateTimeOffset now)
    {
        bool isCancelled = enter.Phase == MemberPhase.Ready && Find(enter.Member)?.Cause == ReplacementCause.Placement;
        ClusterRecord changed = ExpectingChange().Change(
            enter.Member,
            member => member with { Phase = enter.Phase, Cause = enter.Cause, Since = now, Reason = enter.Why });
        return isCancelled ? changed with { MoveFailedAt = now } : changed;
    }

    /// <summary>Records that a rollout gives this pod template to the named member. If the template has failed before,
    /// the time of that failure is cleared, which shows that another attempt is in progress.</summary>
    public ClusterRecord Rolling(string name, string template) =>
        Change(name, member => member with { RolledTo = template }) with
        {
            FailedRollout = FailedRollout?.Template == template ? FailedRollout with { At = null } : FailedRollout,
        };

    /// <summary>Records that a rollout has failed on the named member. The member is no longer assigned the pod
    /// template that the rollout gave it, and the rollout ends.</summary>
    public ClusterRecord Failing(string name, FailedRollout failure) =>
        Rolling(name, "") with { FailedRollout = failure, MembersBeforeRoll = "" };

    public ClusterRecord Without(string name) =>
        this with { Members = [.. Members.Where(member => member.Name != name)] };

    /// <summary>Formats the template hash and membership for <see cref="MembersBeforeRoll"/>.</summary>
    internal static string FormatRoll(string template, string members) => $"{template} {members}";
}
