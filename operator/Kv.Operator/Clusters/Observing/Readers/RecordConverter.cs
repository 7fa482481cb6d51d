using System.Globalization;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts between a KvCluster's status and the planner's record. The record holds the decisions that the
/// operator cannot derive from observation. The record has 0 or an empty string where the status omits a field.
/// </summary>
public static class RecordConverter
{
    /// <summary>Reads the record from a KvCluster's status. The record holds what the operator has decided earlier and
    /// cannot observe again, such as the list of members and the progress of a restore.</summary>
    public static ClusterRecord Read(KvClusterStatus status) => new()
    {
        ClusterId = ParseId(status.ClusterId),
        SetAside = ParseId(status.SetAside),
        NextSerial = status.NextMember ?? 0,
        CompactedAt = ToTime(status.CompactedAt),
        CompactedRevision = status.CompactedRevision ?? 0,
        ReplacingSince = ToTime(status.ReplacingSince),
        MoveFailedAt = ToTime(status.MoveFailedAt),
        QuorumLostSince = ToTime(status.QuorumLostSince),
        Recovery = Read(status.Recovery),
        LastRecovery = Read(status.LastRecovery),
        MembersBeforeRoll = status.MembersBeforeRoll ?? "",
        FailedRollout = Read(status.FailedRollout),
        UpgradeSnapshot = Read(status.UpgradeSnapshot),
        AdoptedAt = ToTime(status.Adoption?.AdoptedAt),
        Tls = TlsInForce.Recorded(status),
        Hibernation = Read(status.Hibernation),
        Members = [.. (status.Members ?? []).Select(Read)],
    };

    /// <summary>Copies the record into a KvCluster's status. The other fields of each member's entry stay as they are.
    /// </summary>
    public static void Write(ClusterRecord record, KvClusterStatus status)
    {
        status.ClusterId = OmitZeroId(record.ClusterId);
        status.SetAside = OmitZeroId(record.SetAside);
        status.NextMember = record.NextSerial;
        status.CompactedAt = record.CompactedAt?.UtcDateTime;
        status.CompactedRevision = OmitZero(record.CompactedRevision);
        status.ReplacingSince = record.ReplacingSince?.UtcDateTime;
        status.MoveFailedAt = record.MoveFailedAt?.UtcDateTime;
        status.QuorumLostSince = record.QuorumLostSince?.UtcDateTime;
        status.Recovery = record.Recovery is { } recovery ? Write(recovery) : null;
        status.LastRecovery = record.LastRecovery is { } last ? Write(last) : null;
        status.MembersBeforeRoll = OmitEmpty(record.MembersBeforeRoll);
        status.FailedRollout = record.FailedRollout is { } failed ? Write(failed) : null;
        status.UpgradeSnapshot = record.UpgradeSnapshot is { } snapshot ? Write(snapshot) : null;
        status.Hibernation = record.Hibernation is { } hibernation ? Write(hibernation) : null;
        if (record.AdoptedAt is { } adopted)
            (status.Adoption ??= new KvAdoptionStatus()).AdoptedAt = adopted.UtcDateTime;
        IList<KvMemberStatus> before = status.Members ?? [];
        status.Members = [.. record.Members.Select(member => Write(member, before))];
    }

    public static string FormatId(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Parses the hexadecimal ID of a cluster or a member. Returns 0 if the text is missing or is no such ID.
    /// </summary>
    public static ulong ParseId(string? text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : 0;

    public static DateTimeOffset? ToTime(DateTime? time) =>
        time is { } given ? new DateTimeOffset(DateTime.SpecifyKind(given, DateTimeKind.Utc)) : null;

    /// <summary>Converts status.recovery to the planner's model. Returns null if no recovery is in progress.</summary>
    private static RecoveryRecord? Read(KvRecoveryStatus? line)
    {
        if (line?.Request is null)
            return null;
        return new RecoveryRecord(line.Request, line.Number ?? 0)
        {
            Source = SourceOf(line),
            Member = OrEmpty(line.Survivor ?? line.Member),
            Seal = line.Seal,
            Snapshot = OrEmpty(line.Snapshot),
            RestoreUid = OrEmpty(line.RestoreUid),
            NewRevision = line.NewRevision ?? 0,
            NewClusterId = ParseId(line.NewClusterId),
            Step = ParseEnum(line.Step, RecoveryStep.Fencing),
            StartedAt = OrEpoch(line.StartedAt),
            FirstSerial = line.FirstMember ?? 0,
        };
    }

    /// <summary>Returns where a restore in progress takes its data from, such as a surviving member, a snapshot, or the
    /// archive. Earlier operators did not store that in the status, so for their restores it follows from the other
    /// fields.</summary>
    private static RecoverySource SourceOf(KvRecoveryStatus line)
    {
        if (Enum.TryParse(line.Source, out RecoverySource source))
            return source;
        if (line.Survivor is not null)
            return RecoverySource.Survivor;
        return line.Snapshot is null ? RecoverySource.Archive : RecoverySource.Snapshot;
    }

    /// <summary>Converts the progress of a restore that replaces the cluster's data to status.recovery.</summary>
    private static KvRecoveryStatus Write(RecoveryRecord recovery)
    {
        // The restored cluster starts from one member's volume. The status names that member in the field survivor if
        // it is a surviving member of the old cluster, and otherwise in the field member.
        bool isFromSurvivor = recovery.Source == RecoverySource.Survivor;
        return new KvRecoveryStatus
        {
            Request = recovery.Request,
            Number = recovery.Number,
            Step = recovery.Step.ToString(),
            Source = recovery.Source.ToString(),
            Seal = recovery.Seal,
            Survivor = isFromSurvivor ? recovery.Member : null,
            Member = isFromSurvivor ? null : OmitEmpty(recovery.Member),
            Snapshot = OmitEmpty(recovery.Snapshot),
            RestoreUid = OmitEmpty(recovery.RestoreUid),
            NewRevision = OmitZero(recovery.NewRevision),
            NewClusterId = OmitZeroId(recovery.NewClusterId),
            FirstMember = recovery.FirstSerial,
            StartedAt = recovery.StartedAt.UtcDateTime,
        };
    }

    /// <summary>Converts status.lastRecovery, the outcome of the last restore that has ended, to the planner's model.
    /// Returns null if the status has no such entry.</summary>
    private static PastRecovery? Read(KvPastRecoveryStatus? line)
    {
        if (line is null)
            return null;
        return new PastRecovery(OrEmpty(line.Request), line.Number ?? 0)
        {
            RestoreUid = OrEmpty(line.RestoreUid),
            IsRestored = line.Restored == true,
            NewRevision = line.NewRevision ?? 0,
            StartedAt = OrEpoch(line.StartedAt),
            EndedAt = OrEpoch(line.EndedAt),
            Outcome = OrEmpty(line.Outcome),
        };
    }

    /// <summary>Converts the outcome of the last restore that has ended to status.lastRecovery.</summary>
    private static KvPastRecoveryStatus Write(PastRecovery last) => new()
    {
        Request = last.Request,
        Number = last.Number,
        RestoreUid = OmitEmpty(last.RestoreUid),
        Restored = OmitFalse(last.IsRestored),
        NewRevision = OmitZero(last.NewRevision),
        Outcome = last.Outcome,
        StartedAt = last.StartedAt.UtcDateTime,
        EndedAt = last.EndedAt.UtcDateTime,
    };

    /// <summary>Converts status.hibernation to the planner's model. Returns null if that entry is missing or names an
    /// unknown step.</summary>
    private static HibernationRecord? Read(KvHibernationStatus? line)
    {
        if (line is null || !Enum.TryParse(line.Step, out HibernationStep step))
            return null;
        return new HibernationRecord(step, OrEpoch(line.Since), OrEmpty(line.Snapshot));
    }

    /// <summary>Converts the progress of stopping or waking all members on purpose to status.hibernation.</summary>
    private static KvHibernationStatus Write(HibernationRecord hibernation) => new()
    {
        Step = hibernation.Step.ToString(),
        Since = hibernation.Since.UtcDateTime,
        Snapshot = OmitEmpty(hibernation.Snapshot),
    };

    /// <summary>Converts status.upgradeSnapshot, the progress of the backup that precedes an upgrade, to the planner's
    /// model. Returns null if that entry is missing or names no image from which the upgrade starts.</summary>
    private static UpgradeSnapshot? Read(KvUpgradeSnapshotStatus? line)
    {
        if (line?.From is null)
            return null;
        return new UpgradeSnapshot(line.From, OrEmpty(line.Name), line.Attempt ?? 0, OrEpoch(line.At))
        {
            Step = ParseEnum(line.Step, UpgradeSnapshotStep.Taking),
        };
    }

    /// <summary>Converts the progress of the backup that precedes an upgrade to status.upgradeSnapshot.</summary>
    private static KvUpgradeSnapshotStatus Write(UpgradeSnapshot snapshot) => new()
    {
        From = snapshot.From,
        Name = OmitEmpty(snapshot.Name),
        Attempt = snapshot.Attempt == 0 ? null : snapshot.Attempt,
        At = snapshot.At.UtcDateTime,
        Step = snapshot.Step.ToString(),
    };

    /// <summary>Converts status.failedRollout, which describes new pod settings that have not worked, to the planner's
    /// model. Returns null if the status has no such entry.</summary>
    private static FailedRollout? Read(KvFailedRolloutStatus? line)
    {
        if (line is null)
            return null;
        return new FailedRollout(OrEmpty(line.Template), OrEmpty(line.Member), OrEmpty(line.Error))
        {
            At = ToTime(line.At),
            Attempts = line.Attempts ?? 0,
            ShowsInCheck = line.ShowsInCheck == true,
            IsConfirmed = line.Confirmed == true,
        };
    }

    /// <summary>Converts the description of new pod settings that have not worked to status.failedRollout.</summary>
    private static KvFailedRolloutStatus Write(FailedRollout failed) => new()
    {
        Template = failed.Template,
        Member = OmitEmpty(failed.Member),
        Error = failed.Error,
        At = failed.At?.UtcDateTime,
        Attempts = failed.Attempts,
        ShowsInCheck = OmitFalse(failed.ShowsInCheck),
        Confirmed = OmitFalse(failed.IsConfirmed),
    };

    /// <summary>Reads the operator's decisions and timers for one member from its entry in status.members. RolledTo is
    /// the hash of the pod settings that a rollout has given to the member, and Served is the hash of the settings with
    /// which the member last worked.</summary>
    private static MemberRecord Read(KvMemberStatus line) => new(line.Name, SerialOf(line.Name))
    {
        Phase = ParseEnum(line.Phase, MemberPhase.Joining),
        Cause = Enum.TryParse(line.Cause, out ReplacementCause cause) ? cause : null,
        Since = OrEpoch(line.Since),
        IsSeed = line.Seed == true,
        SilentSince = ToTime(line.SilentSince),
        Restarts = line.Restarts ?? 0,
        RestartedAt = ToTime(line.RestartedAt),
        RolledTo = OrEmpty(line.RolledTo),
        Served = OrEmpty(line.Served),
        FailingSince = ToTime(line.FailingSince),
        DefragmentedAt = ToTime(line.DefragmentedAt),
        Reason = OrEmpty(line.Reason),
    };

    /// <summary>Writes the operator's decisions and timers for one member into its entry of status.members, and returns
    /// that entry.</summary>
    /// <param name="before">The existing entries. The member's entry among them is changed in place, so that its other
    /// fields, such as the member's health, are kept. If the member has no entry, a new one is created.</param>
    private static KvMemberStatus Write(MemberRecord member, IEnumerable<KvMemberStatus> before)
    {
        KvMemberStatus line = before.FirstOrDefault(line => line.Name == member.Name)
            ?? new KvMemberStatus { Name = member.Name };
        line.Phase = member.Phase.ToString();
        line.Cause = member.Cause?.ToString();
        line.Since = member.Since.UtcDateTime;
        line.Seed = OmitFalse(member.IsSeed);
        line.SilentSince = member.SilentSince?.UtcDateTime;
        line.Restarts = member.Restarts == 0 ? null : member.Restarts;
        line.RestartedAt = member.RestartedAt?.UtcDateTime;
        line.RolledTo = OmitEmpty(member.RolledTo);
        line.Served = OmitEmpty(member.Served);
        line.FailingSince = member.FailingSince?.UtcDateTime;
        line.DefragmentedAt = member.DefragmentedAt?.UtcDateTime;
        line.Reason = OmitEmpty(member.Reason);
        return line;
    }

    private static string OrEmpty(string? text) => text ?? "";

    private static DateTimeOffset OrEpoch(DateTime? time) => ToTime(time) ?? DateTimeOffset.UnixEpoch;

    private static TEnum ParseEnum<TEnum>(string? text, TEnum fallback)
        where TEnum : struct, Enum => Enum.TryParse(text, out TEnum value) ? value : fallback;

    private static string? OmitEmpty(string text) => text.Length == 0 ? null : text;

    private static long? OmitZero(long number) => number == 0 ? null : number;

    private static string? OmitZeroId(ulong id) => id == 0 ? null : FormatId(id);

    private static bool? OmitFalse(bool value) => value ? true : null;

    /// <summary>Returns the number at the end of a member's name; -1 if the name ends in no number.</summary>
    private static int SerialOf(string name) =>
        int.TryParse(name.AsSpan(name.LastIndexOf('-') + 1), CultureInfo.InvariantCulture, out int serial)
            ? serial
            : -1;
}
