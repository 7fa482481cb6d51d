using Kv.Operator.Api;
using static Kv.Operator.Api.ConditionTypes;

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
        [DestinationReady, CopyDestinationReady, BackupReady, CopyReady, ArchiveReady, ArchiveVerified];

    /// <summary>A cause comes before its effects, so that the first advice is the one to follow.</summary>
    private static IEnumerable<string> Order =>
    [
        MemberUnreachable, StorageReady, AuthorityLost, Following, Promotable, SourceNotified, .. BackupTypes,
        SnapshotsImported, ForeignBackups, DeletionProtected, Paused, LeaderPreferred, FaultTolerant, Open,
    ];

    public IEnumerable<ListedProblem> Find()
    {
        foreach (ConditionFact condition in Order.Select(facts.Condition).OfType<ConditionFact>())
        {
            if (KindOf(condition) is { } kind)
                yield return kind.With(condition.Type == Paused ? "The cluster is paused." : condition.Message);
        }
    }

    private ProblemKind? KindOf(ConditionFact condition) => (condition.Type, condition.Status) switch
    {
        (MemberUnreachable, "True") => DerivedKinds.MemberUnreachable,
        (AuthorityLost, "True") => DerivedKinds.AuthorityLost,
        (StorageReady, _) => OfStorage(condition),
        (FaultTolerant, "False") => OfPlacement(condition),
        (LeaderPreferred, "False") => ProblemAfter(StartMax, condition, DerivedKinds.LeaderMisplaced),
        (Paused, "True") => ProblemAfter(PauseMax, condition, DerivedKinds.Paused),
        (DeletionProtected, "False") => DerivedKinds.DeletionUnprotected,
        (Open, "True") => DerivedKinds.Open,
        (ForeignBackups, "True") => DerivedKinds.ForeignBackups,
        (SnapshotsImported, "False") when condition.Reason != Reasons.Importing => DerivedKinds.ImportFailed,
        (Following or Promotable or SourceNotified, _) => OfStandby(condition),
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
        _ when facts.Says(Available, "False") => null,
        Reasons.TooFewMembers => DerivedKinds.TooFewMembers,
        Reasons.SharedNode when facts.SpreadsOverNodes => DerivedKinds.QuorumInOnePlace,
        Reasons.SharedZone when facts.SpreadsOverZones => DerivedKinds.QuorumInOnePlace,
        _ => DerivedKinds.NotSpread,
    };

    private ProblemKind? OfBackup(ConditionFact backup) => (backup.Type, backup.Status, backup.Reason) switch
    {
        (ArchiveReady, "True", Reasons.RetentionStalled) => DerivedKinds.RetentionStalled,
        (_, _, Reasons.IdentityMismatch) => DerivedKinds.BackupKeyMissing,
        (_, not "False", _) => null,

        // The first snapshot is not due yet, or is running. If it fails, the problem SnapshotFailed says so.
        (BackupReady, _, Reasons.NoneYet) => null,
        (ArchiveReady, _, Reasons.Starting) when !IsArchiverLate(backup) => null,
        (_, _, Reasons.SecretMissing) => DerivedKinds.SecretMissing,
        (_, _, Reasons.ClaimMissing) => DerivedKinds.ClaimMissing,
        (DestinationReady, _, _) => DerivedKinds.DestinationUnusable,
        (CopyDestinationReady, _, _) => DerivedKinds.CopyDestinationUnusable,
        (BackupReady, _, _) => DerivedKinds.BackupMissing,
        (CopyReady, _, _) => DerivedKinds.CopyMissing,
        (ArchiveReady, _, _) => DerivedKinds.ArchiveFailing,
        (ArchiveVerified, _, _) => DerivedKinds.TrialRestoreFailed,
        _ => null,
    };

    /// <summary>An archiver can start only once the cluster serves.</summary>
    private bool IsArchiverLate(ConditionFact archive) => HasLasted(StartMax, archive) &&
        facts.Condition(Available) is { Status: "True" } available && HasLasted(StartMax, available);

    private ProblemKind? OfUnknownBackup(ConditionFact condition) => condition.Reason switch
    {
        _ when facts.IsAsleep || facts.IsStandby => null,

        // The owner has suspended the schedule, keeps the private key elsewhere, or has chosen an old image.
        Reasons.Suspended or Reasons.IdentityMissing or Reasons.ImageTooOld => AsNote(DerivedKinds.BackupUnconfirmed),
        Reasons.Starting => HasLasted(StartMax, condition) ? DerivedKinds.ArchiveFailing : null,
        _ => ProblemAfter(CheckMax, condition, DerivedKinds.BackupUnconfirmed),
    };

    private ProblemKind? OfStandby(ConditionFact condition) => (condition.Type, condition.Status) switch
    {
        (SourceNotified, "False") => DerivedKinds.SourceNotNotified,
        (Following, "False") when condition.Reason == Reasons.Starting && !HasLasted(StartMax, condition) => null,
        (Following, "False") => DerivedKinds.Find(condition.Reason) ?? DerivedKinds.NotFollowing,
        (Promotable, "False") when IsExplainedByFollowing(condition) => null,
        (Promotable, "False") when condition.Reason is Reasons.MemberUntried or Reasons.ArchiveUntried =>
            ProblemAfter(StartMax, condition, DerivedKinds.NotPromotable),
        (Promotable, "False") => DerivedKinds.Find(condition.Reason) ?? DerivedKinds.NotPromotable,
        (Promotable, "True") when condition.Reason != Reasons.Prepared => DerivedKinds.PromotionAtRisk,
        _ => null,
    };

    /// <summary>A standby that is starting has no data yet. One that has lost track of its source has that reason in
    /// both conditions.</summary>
    private bool IsExplainedByFollowing(ConditionFact promotable)
    {
        string? following = facts.Condition(Following)?.Reason;
        return promotable.Reason == following || (promotable.Reason, following) is (Reasons.NoData, Reasons.Starting);
    }

    /// <summary>Makes the condition a note at first, and a problem once it has lasted for the given time.</summary>
    private ProblemKind ProblemAfter(TimeSpan time, ConditionFact condition, ProblemKind kind) =>
        HasLasted(time, condition) ? kind : AsNote(kind);

    private bool HasLasted(TimeSpan time, ConditionFact condition) => facts.ObservedAt - condition.Since >= time;

    private static ProblemKind AsNote(ProblemKind kind) => kind with { Urgency = Urgencies.None };
}
