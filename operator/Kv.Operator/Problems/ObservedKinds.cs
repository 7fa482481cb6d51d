using Kv.Operator.Api;
using static Kv.Operator.Problems.AdviceText;

namespace Kv.Operator.Problems;

/// <summary>The kinds of problems that only status.problems records. The cluster's controller lists them in each pass,
/// together with the reasons of the condition Degraded, but they do not make that condition true.</summary>
internal static class ObservedKinds
{
    private static readonly AdviceText Quotas = Link("Quotas for prefixes", "operate/usage.md#quotas-for-prefixes");

    public static ProblemKind PrefixFull { get; } = new(
        nameof(PrefixFull), Urgencies.Now,
        $"Run {Code("kubectl kv top NAME")}. Then delete keys and compact, or raise the prefix's limits in " +
        $"{Code("spec.prefixQuotas")}.",
        Quotas);

    public static ProblemKind PrefixOverQuota { get; } =
        PrefixFull with { Reason = nameof(PrefixOverQuota), Urgency = Urgencies.Soon };

    public static ProblemKind QuotasNotEnforced { get; } = new(
        nameof(QuotasNotEnforced), Urgencies.Today,
        $"Follow the message. Until then, a prefix can outgrow its quota.", Quotas);

    public static ProblemKind SnapshotFailed { get; } = new(
        nameof(SnapshotFailed), Urgencies.Today,
        $"Correct the cause, and run {Code("kubectl kv snapshot NAME")}. This entry stays until a later snapshot " +
        $"succeeds, or the failed one is deleted.",
        Runbook("KvClusterSnapshotFailing"));

    public static ProblemKind DeletionFailed { get; } = new(
        nameof(DeletionFailed), Urgencies.Soon,
        $"Correct the cause, such as a missing right to delete. The operator retries, and the file takes up space " +
        $"until then.",
        Link("Permissions", "backup/destinations.md#permissions"));

    public static ProblemKind UserRefused { get; } = new(
        nameof(UserRefused), Urgencies.Today,
        $"Correct or delete the {Code("KvUser")} that the message names.",
        Link("Phases of a KvUser", "security/users.md#phases-of-a-kvuser"));

    public static ProblemKind RotationWaiting { get; } = new(
        nameof(RotationWaiting), Urgencies.Soon,
        $"Restart the clients that still use the old CA, and follow the message.",
        Link("Rotate the CA", "security.md#rotate-the-ca"));

    public static ProblemKind RecoveryRefused { get; } = new(
        nameof(RecoveryRefused), Urgencies.Soon,
        $"Remove the annotation {Code(Names.Recover)}, which has no effect. If you need a restore, run the command " +
        $"that the message names.",
        Link("Restore a backup", "backup/README.md"));

    public static ProblemKind CertificateExpiring { get; } =
        DerivedKinds.CertificateExpired with { Reason = nameof(CertificateExpiring), Urgency = Urgencies.Today };

    public static IReadOnlyList<ProblemKind> All { get; } =
    [
        PrefixFull, PrefixOverQuota, QuotasNotEnforced, SnapshotFailed, DeletionFailed, UserRefused, RotationWaiting,
        RecoveryRefused, CertificateExpiring,
    ];
}
