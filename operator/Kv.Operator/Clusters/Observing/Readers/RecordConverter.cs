using System.Globalization;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts between the planner's record and the KvCluster status.</summary>
public static class RecordConverter
{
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
        Recovery = status.Recovery is { Request: not null } recovery ? Read(recovery) : null,
        LastRecovery = status.LastRecovery is { } last
            ? new PastRecovery(last.Request ?? "", last.Number ?? 0)
            {
                RestoreUid = last.RestoreUid ?? "",
                IsRestored = last.Restored == true,
                NewRevision = last.NewRevision ?? 0,
                StartedAt = ToTime(last.StartedAt) ?? DateTimeOffset.UnixEpoch,
                EndedAt = ToTime(last.EndedAt) ?? DateTimeOffset.UnixEpoch,
                Outcome = last.Outcome ?? "",
            }
            : null,
        MembersBeforeRoll = status.MembersBeforeRoll ?? "",
        FailedRollout = status.FailedRollout is { } failed ? Read(failed) : null,
        UpgradeSnapshot = status.UpgradeSnapshot is { From: not null } snapshot ? Read(snapshot) : null,
        AdoptedAt = ToTime(status.Adoption?.AdoptedAt),
        Tls = TlsInForce.Recorded(status),
        Hibernation = status.Hibernation is { } sleep && Enum.TryParse(sleep.Step, out HibernationStep step)
            ? new HibernationRecord(step, ToTime(sleep.Since) ?? DateTimeOffset.UnixEpoch, sleep.Snapshot ?? "")
            : null,
        Members = [.. (status.Members ?? []).Select(Read)],
    };

    /// <summary>Copies the record into a status, preserving the other fields of each member entry.</summary>
    public static void Write(ClusterRecord record, KvClusterStatus status)
    {
        status.ClusterId = record.ClusterId == 0 ? null : FormatId(record.ClusterId);
        status.SetAside = record.SetAside == 0 ? null : FormatId(record.SetAside);
        status.NextMember = record.NextSerial;
        status.CompactedAt = record.CompactedAt?.UtcDateTime;
        status.CompactedRevision = record.CompactedRevision == 0 ? null : record.CompactedRevision;
        status.ReplacingSince = record.ReplacingSince?.UtcDateTime;
        status.MoveFailedAt = record.MoveFailedAt?.UtcDateTime;
        status.QuorumLostSince = record.QuorumLostSince?.UtcDateTime;
        status.Recovery = record.Recovery is { } recovery ? Write(recovery) : null;
        status.LastRecovery = record.LastRecovery is { } last ? Write(last) : null;
        status.MembersBeforeRoll = record.MembersBeforeRoll.Length == 0 ? null : record.MembersBeforeRoll;
        status.FailedRollout = record.FailedRollout is { } failed ? Write(failed) : null;
        status.UpgradeSnapshot = record.UpgradeSnapshot is { } snapshot ? Write(snapshot) : null;
        status.Hibernation = record.Hibernation is { } sleep
            ? new KvHibernationStatus
            {
                Step = sleep.Step.ToString(),
                Since = sleep.Since.UtcDateTime,
                Snapshot = sleep.Snapshot.Length == 0 ? null : sleep.Snapshot,
            }
            : null;
        if (record.AdoptedAt is { } adopted)
            (status.Adoption ??= new KvAdoptionStatus()).AdoptedAt = adopted.UtcDateTime;
        IList<KvMemberStatus> before = status.Members ?? [];
        status.Members = [.. record.Members.Select(member => Write(member, before))];
    }

    public static string FormatId(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Returns 0 if the text is not a hexadecimal ID.</summary>
    public static ulong ParseId(string? text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : 0;

    public static DateTimeOffset? ToTime(DateTime? time) =>
        time is { } given ? new DateTimeOffset(DateTime.SpecifyKind(given, DateTimeKind.Utc)) : null;

    // Earlier operators recorded no source.
    private static RecoveryRecord Read(KvRecoveryStatus line) => new(line.Request!, line.Number ?? 0)
    {
        Source = Enum.TryParse(line.Source, out RecoverySource source) ? source
            : line.Survivor is not null ? RecoverySource.Survivor
            : line.Snapshot is not null ? RecoverySource.Snapshot
            : RecoverySource.Archive,
        Member = line.Survivor ?? line.Member ?? "",
        Seal = line.Seal,
        Snapshot = line.Snapshot ?? "",
        RestoreUid = line.RestoreUid ?? "",
        NewRevision = line.NewRevision ?? 0,
        NewClusterId = ParseId(line.NewClusterId),
        Step = Enum.TryParse(line.Step, out RecoveryStep step) ? step : RecoveryStep.Fencing,
        StartedAt = ToTime(line.StartedAt) ?? DateTimeOffset.UnixEpoch,
        FirstSerial = line.FirstMember ?? 0,
    };

    private static KvRecoveryStatus Write(RecoveryRecord recovery) => new()
    {
        Request = recovery.Request,
        Number = recovery.Number,
        Step = recovery.Step.ToString(),
        Source = recovery.Source.ToString(),
        Seal = recovery.Seal,
        Survivor = recovery.Source == RecoverySource.Survivor ? recovery.Member : null,
        Member = recovery.Source == RecoverySource.Survivor || recovery.Member.Length == 0 ? null : recovery.Member,
        Snapshot = recovery.Snapshot.Length == 0 ? null : recovery.Snapshot,
        RestoreUid = recovery.RestoreUid.Length == 0 ? null : recovery.RestoreUid,
        NewRevision = recovery.NewRevision == 0 ? null : recovery.NewRevision,
        NewClusterId = recovery.NewClusterId == 0 ? null : FormatId(recovery.NewClusterId),
        FirstMember = recovery.FirstSerial,
        StartedAt = recovery.StartedAt.UtcDateTime,
    };

    private static KvPastRecoveryStatus Write(PastRecovery last) => new()
    {
        Request = last.Request,
        Number = last.Number,
        RestoreUid = last.RestoreUid.Length == 0 ? null : last.RestoreUid,
        Restored = last.IsRestored ? true : null,
        NewRevision = last.NewRevision == 0 ? null : last.NewRevision,
        Outcome = last.Outcome,
        StartedAt = last.StartedAt.UtcDateTime,
        EndedAt = last.EndedAt.UtcDateTime,
    };

    private static UpgradeSnapshot Read(KvUpgradeSnapshotStatus line) => new(
        line.From!, line.Name ?? "", line.Attempt ?? 0, ToTime(line.At) ?? DateTimeOffset.UnixEpoch)
    {
        Step = Enum.TryParse(line.Step, out UpgradeSnapshotStep step) ? step : UpgradeSnapshotStep.Taking,
    };

    private static KvUpgradeSnapshotStatus Write(UpgradeSnapshot snapshot) => new()
    {
        From = snapshot.From,
        Name = snapshot.Name.Length == 0 ? null : snapshot.Name,
        Attempt = snapshot.Attempt == 0 ? null : snapshot.Attempt,
        At = snapshot.At.UtcDateTime,
        Step = snapshot.Step.ToString(),
    };

    private static FailedRollout Read(KvFailedRolloutStatus line) =>
        new(line.Template ?? "", line.Member ?? "", line.Error ?? "")
        {
            At = ToTime(line.At),
            Attempts = line.Attempts ?? 0,
            ShowsInCheck = line.ShowsInCheck == true,
            IsConfirmed = line.Confirmed == true,
        };

    private static KvFailedRolloutStatus Write(FailedRollout failed) => new()
    {
        Template = failed.Template,
        Member = failed.Member.Length == 0 ? null : failed.Member,
        Error = failed.Error,
        At = failed.At?.UtcDateTime,
        Attempts = failed.Attempts,
        ShowsInCheck = failed.ShowsInCheck ? true : null,
        Confirmed = failed.IsConfirmed ? true : null,
    };

    private static MemberRecord Read(KvMemberStatus line) => new(line.Name, SerialOf(line.Name))
    {
        Phase = Enum.TryParse(line.Phase, out MemberPhase phase) ? phase : MemberPhase.Joining,
        Cause = Enum.TryParse(line.Cause, out ReplacementCause cause) ? cause : null,
        Since = ToTime(line.Since) ?? DateTimeOffset.UnixEpoch,
        IsSeed = line.Seed == true,
        SilentSince = ToTime(line.SilentSince),
        Restarts = line.Restarts ?? 0,
        RestartedAt = ToTime(line.RestartedAt),
        RolledTo = line.RolledTo ?? "",
        Served = line.Served ?? "",
        FailingSince = ToTime(line.FailingSince),
        DefragmentedAt = ToTime(line.DefragmentedAt),
        Reason = line.Reason ?? "",
    };

    private static KvMemberStatus Write(MemberRecord member, IEnumerable<KvMemberStatus> before)
    {
        KvMemberStatus line = before.FirstOrDefault(line => line.Name == member.Name)
            ?? new KvMemberStatus { Name = member.Name };
        line.Phase = member.Phase.ToString();
        line.Cause = member.Cause?.ToString();
        line.Since = member.Since.UtcDateTime;
        line.Seed = member.IsSeed ? true : null;
        line.SilentSince = member.SilentSince?.UtcDateTime;
        line.Restarts = member.Restarts == 0 ? null : member.Restarts;
        line.RestartedAt = member.RestartedAt?.UtcDateTime;
        line.RolledTo = member.RolledTo.Length == 0 ? null : member.RolledTo;
        line.Served = member.Served.Length == 0 ? null : member.Served;
        line.FailingSince = member.FailingSince?.UtcDateTime;
        line.DefragmentedAt = member.DefragmentedAt?.UtcDateTime;
        line.Reason = member.Reason.Length == 0 ? null : member.Reason;
        return line;
    }

    private static int SerialOf(string name) =>
        int.TryParse(name.AsSpan(name.LastIndexOf('-') + 1), CultureInfo.InvariantCulture, out int serial)
            ? serial
            : -1;
}
