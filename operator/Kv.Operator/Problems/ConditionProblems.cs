using Kv.Operator.Api;

namespace Kv.Operator.Problems;

/// <summary>Decides which problem or note each condition of a cluster stands for.</summary>
internal sealed class ConditionProblems(HealthFacts facts)
{
    /// <summary>How long a state that normally ends by itself may last before a person has to look at it.</summary>
    private static readonly TimeSpan StartMax = TimeSpan.FromMinutes(15);

    /// <summary>The same for a Job that reads a whole backup.</summary>
    private static readonly TimeSpan CheckMax = TimeSpan.FromHours(3);

    private static readonly TimeSpan PauseMax = TimeSpan.FromDays(1);

    /// <summary>The types of the conditions that say whether the backups can be relied on.</summary>
    private static readonly string[] BackupTypes =
    [
        ConditionTypes.DestinationReady, ConditionTypes.CopyDestinationReady, ConditionTypes.BackupReady,
        ConditionTypes.CopyReady, ConditionTypes.ArchiveReady, ConditionTypes.ArchiveVerified,
    ];

    /// <summary>A cause comes before its effects, so that the first advice is the one to follow.</summary>
    private static IEnumerable<string> Order =>
    [
        ConditionTypes.MemberUnreachable, ConditionTypes.StorageReady, ConditionTypes.AuthorityLost,
        ConditionTypes.Following, ConditionTypes.Promotable, ConditionTypes.SourceNotified, .. BackupTypes,
        ConditionTypes.SnapshotsImported, ConditionTypes.ForeignBackups, ConditionTypes.DeletionProtected,
        ConditionTypes.Paused, ConditionTypes.LeaderPreferred, ConditionTypes.FaultTolerant, ConditionTypes.Open,
    ];

    public IEnumerable<ListedProblem> Find()
    {
        foreach (ConditionFact condition in Order.Select(facts.Condition).OfType<ConditionFact>())
        {
            string message = condition.Type == ConditionTypes.Paused ? "The cluster is paused." : condition.Message;
            if (KindOf(condition) is { } kind)
                yield return kind.With(message);
        }
    }

    private ProblemKind? KindOf(ConditionFact condition) => (condition.Type, condition.Status) switch
    {
        (ConditionTypes.MemberUnreachable, "True") => DerivedKinds.MemberUnreachable,
        (ConditionTypes.AuthorityLost, "True") => DerivedKinds.AuthorityLost,
        (ConditionTypes.StorageReady, _) => OfStorage(condition),
        (ConditionTypes.FaultTolerant, "False") => OfPlacement(condition),
        (ConditionTypes.LeaderPreferred, "False") => ProblemAfter(StartMax, condition, DerivedKinds.LeaderMisplaced),
        (ConditionTypes.Paused, "True") => ProblemAfter(PauseMax, condition, DerivedKinds.Paused),
        (ConditionTypes.DeletionProtected, "False") => DerivedKinds.DeletionUnprotected,
        (ConditionTypes.Open, "True") => DerivedKinds.Open,
        (ConditionTypes.ForeignBackups, "True") => DerivedKinds.ForeignBackups,
        (ConditionTypes.SnapshotsImported, "False") when condition.Reason != Reasons.Importing =>
            DerivedKinds.ImportFailed,
        (ConditionTypes.Following or ConditionTypes.Promotable or ConditionTypes.SourceNotified, _) =>
            OfStandby(condition),
        (_, "Unknown") when BackupTypes.Contains(condition.Type) => OfUnknownBackup(condition),
        _ => OfBackup(condition),
    };

    private ProblemKind? OfStorage(ConditionFact condition) => condition.Reason switch
    {
        Reasons.VolumeLost => DerivedKinds.VolumeLost,
        Reasons.LowSpace => DerivedKinds.LowSpace,
        Reasons.LowMemory => DerivedKinds.LowMemory,
        Reasons.Growing when HasLasted(CheckMax, condition) => DerivedKinds.VolumeNotGrowing,
        _ => null,
    };

    /// <summary>Without a quorum, advice on the number or the places of the members would mislead.</summary>
    private ProblemKind? OfPlacement(ConditionFact condition) => condition.Reason switch
    {
        _ when facts.Says(ConditionTypes.Available, "False") => null,
        Reasons.TooFewMembers => DerivedKinds.TooFewMembers,
        Reasons.SharedNode when facts.SpreadsOverNodes => DerivedKinds.QuorumInOnePlace,
        Reasons.SharedZone when facts.SpreadsOverZones => DerivedKinds.QuorumInOnePlace,
        _ => DerivedKinds.NotSpread,
    };

    private ProblemKind? OfBackup(ConditionFact backup) => (backup.Type, backup.Status, backup.Reason) switch
    {
        (ConditionTypes.ArchiveReady, "True", Reasons.RetentionStalled) => DerivedKinds.RetentionStalled,
        (_, _, Reasons.IdentityMismatch) => DerivedKinds.BackupKeyMissing,
        (_, not "False", _) => null,

        // The first snapshot is not due yet, or is running. If it fails, the problem SnapshotFailed says so.
        (ConditionTypes.BackupReady, _, Reasons.NoneYet) => null,
        (ConditionTypes.ArchiveReady, _, Reasons.Starting) when !IsArchiverLate(backup) => null,
        (_, _, Reasons.SecretMissing or Reasons.SecretIncomplete) => DerivedKinds.SecretMissing,
        (_, _, Reasons.ClaimMissing) => DerivedKinds.ClaimMissing,
        (_, _, Reasons.InvalidSchedule) => DerivedKinds.InvalidSchedule,
        (ConditionTypes.DestinationReady, _, _) => DerivedKinds.DestinationUnusable,
        (ConditionTypes.CopyDestinationReady, _, _) => DerivedKinds.CopyDestinationUnusable,
        (ConditionTypes.BackupReady, _, _) => DerivedKinds.BackupMissing,
        (ConditionTypes.CopyReady, _, _) => DerivedKinds.CopyMissing,
        (ConditionTypes.ArchiveReady, _, _) => DerivedKinds.ArchiveFailing,
        (ConditionTypes.ArchiveVerified, _, _) => DerivedKinds.TrialRestoreFailed,
        _ => null,
    };

    /// <summary>An archiver can start only once the cluster serves.</summary>
    private bool IsArchiverLate(ConditionFact archive) => HasLasted(StartMax, archive) &&
        facts.Condition(ConditionTypes.Available) is { Status: "True" } available && HasLasted(StartMax, available);

    private ProblemKind? OfUnknownBackup(ConditionFact condition) => condition.Reason switch
    {
        _ when facts.IsAsleep || facts.IsStandby => null,

        // The owner has suspended the schedule, or keeps the private key elsewhere.
        Reasons.Suspended or Reasons.IdentityMissing =>
            AsNote(DerivedKinds.BackupUnconfirmed) with { Steps = $"Nothing, if you have chosen this." },
        Reasons.Starting => HasLasted(StartMax, condition) ? DerivedKinds.ArchiveFailing : null,
        _ => ProblemAfter(CheckMax, condition, DerivedKinds.BackupUnconfirmed),
    };

    private ProblemKind? OfStandby(ConditionFact condition) => (condition.Type, condition.Status) switch
    {
        (ConditionTypes.SourceNotified, "False") => DerivedKinds.SourceNotNotified,
        (ConditionTypes.Following, "False")
            when condition.Reason == Reasons.Starting && !HasLasted(StartMax, condition) => null,
        (ConditionTypes.Following, "False") => DerivedKinds.Find(condition.Reason) ?? DerivedKinds.NotFollowing,
        (ConditionTypes.Promotable, "False") when IsExplainedByFollowing(condition) => null,
        (ConditionTypes.Promotable, "False") when condition.Reason is Reasons.MemberUntried or Reasons.ArchiveUntried =>
            ProblemAfter(StartMax, condition, DerivedKinds.NotPromotable),
        (ConditionTypes.Promotable, "False") => DerivedKinds.Find(condition.Reason) ?? DerivedKinds.NotPromotable,
        (ConditionTypes.Promotable, "True") when condition.Reason != Reasons.Prepared => DerivedKinds.PromotionAtRisk,
        _ => null,
    };

    /// <summary>A standby that is starting has no data yet. One that has lost track of its source has that reason in
    /// both conditions.</summary>
    private bool IsExplainedByFollowing(ConditionFact promotable)
    {
        string? following = facts.Condition(ConditionTypes.Following)?.Reason;
        return promotable.Reason == following || (promotable.Reason, following) is (Reasons.NoData, Reasons.Starting);
    }

    /// <summary>Makes the condition a note at first, and a problem once it has lasted for the given time.</summary>
    private ProblemKind ProblemAfter(TimeSpan time, ConditionFact condition, ProblemKind kind) =>
        HasLasted(time, condition) ? kind : AsNote(kind);

    private bool HasLasted(TimeSpan time, ConditionFact condition) => facts.ObservedAt - condition.Since >= time;

    private static ProblemKind AsNote(ProblemKind kind) => kind with { Urgency = Urgencies.None };
}
