using Kv.Operator.Api;
using static Kv.Plugin.Advising.AdviceText;

namespace Kv.Plugin.Advising;

/// <summary>What a user should do about a problem that the condition Degraded never names. The table under "Warnings
/// and other faults" in docs/troubleshooting.md has a row for each entry.</summary>
/// <param name="Reading">The links to further reading, which only the manual shows.</param>
internal sealed record ProblemAdvice(string Reason, AdviceText Steps, AdviceText Reading)
{
    private static readonly AdviceText CheckOperator = $"Check that the operator runs and watches this namespace.";

    private static readonly AdviceText FollowAgain =
        $"Do not promote this standby, because its source goes on without it. Make the standby follow again with " +
        $"{Code("kubectl kv standby")}. If the source is in another Kubernetes cluster, name the source's context " +
        $"with {Code("--context")} and the standby's with {Code("--to-context")}.";

    public static ProblemAdvice NoStatus { get; } = new(
        nameof(NoStatus),
        CheckOperator,
        $"{Runbook("KvOperatorNotLeading")}");

    public static ProblemAdvice StaleStatus { get; } = new(
        nameof(StaleStatus),
        CheckOperator,
        $"{Runbook("KvOperatorNotLeading")}");

    public static ProblemAdvice PodsNotReady { get; } = new(
        nameof(PodsNotReady),
        $"Check the members' pods and nodes. {CheckOperator}",
        $"{Runbook("KvOperatorNotLeading")}");

    public static ProblemAdvice FileDamaged { get; } = new(
        nameof(FileDamaged),
        $"Take a snapshot now. Then delete the PVC of the damaged member, which serves until it is replaced.",
        $"{Link("Damaged data", "operate/damage.md")}");

    public static ProblemAdvice MemberRepaired { get; } = new(
        nameof(MemberRepaired),
        $"Read the member's log, and check its disk and its node's memory.",
        $"{Link("Damaged data", "operate/damage.md")}");

    public static ProblemAdvice BackupKeyMissing { get; } = new(
        nameof(BackupKeyMissing),
        $"Add the missing private key to the identity Secret, on a line of its own.",
        $"{Link("Rotate the key", "backup/destinations.md#rotate-the-key")}");

    public static ProblemAdvice AuthenticationOff { get; } = new(
        nameof(AuthenticationOff),
        $"Follow the message, or correct {Code("spec.auth")}.",
        $"{Link("Turn authentication on", "security/users.md#turn-authentication-on-and-off")}");

    public static ProblemAdvice BeganEmpty { get; } = new(
        nameof(BeganEmpty),
        $"If this cluster should have that data, stop its clients and restore the data, which discards the writes " +
        $"since the cluster began. If it is meant to begin empty, nothing needs to be done.",
        $"{Link("Snapshots of an earlier cluster", "backup/snapshots.md#snapshots-of-an-earlier-cluster")}");

    /// <summary>The problems that the plugin finds by itself, and that no condition reports.</summary>
    public static IReadOnlyList<ProblemAdvice> FoundByPlugin { get; } =
    [
        NoStatus, StaleStatus, PodsNotReady, FileDamaged, MemberRepaired, BackupKeyMissing, AuthenticationOff,
        BeganEmpty,
    ];

    /// <summary>The reasons that need more specific advice than their condition has in
    /// <see cref="ConditionAdvice"/>.</summary>
    public static IReadOnlyList<ProblemAdvice> ReportedByOperator { get; } =
    [
        new(
            Reasons.SourceSilent,
            $"Check the source and its archiver. Only if the source is lost, run " +
            $"{Code("kubectl kv promote NAME --force")}.",
            $"{Link("The source is lost", "backup/two-sites/source-lost.md")}"),
        new(Reasons.SourceRestored, FollowAgain, $"{Runbook("KvClusterStandbyNotReady")}"),
        new(Reasons.SourceRebuilt, FollowAgain, $"{Runbook("KvClusterStandbyNotReady")}"),
        new(
            Reasons.SourceReplaced,
            $"Do not promote this standby, because another site has taken over, and both would take writes. Make the " +
            $"standby follow the cluster that serves now with {Code("kubectl kv standby")}.",
            $"{Runbook("KvClusterStandbyNotReady")}"),
        new(
            Reasons.OtherCluster,
            $"Run {Code("kubectl kv status")} at the source. If the source began empty, restore its data first, as " +
            $"its status advises. Then make the standby follow it with {Code("kubectl kv standby")}.",
            $"{Runbook("KvClusterStandbyNotReady")}"),
        new(
            Reasons.SecretMissing,
            $"Create the Secret that the message names, or correct its name in the spec.",
            $"{Link("Destinations", "backup/destinations.md")}"),
        new(
            Reasons.ClaimMissing,
            $"Create the PVC that the message names, or correct its name in the spec.",
            $"{Link("Destinations", "backup/destinations.md")}"),
        new(
            Reasons.LowSpace,
            $"Expand the volumes, or run {Code("kubectl kv top NAME")} and delete keys.",
            $"{Link("The store is full", "operate/full-store.md")}"),
        new(
            Reasons.LowMemory,
            $"Raise the memory that the message names, or run {Code("kubectl kv top NAME")} and delete keys.",
            $"{Link("The store is full", "operate/full-store.md")} and " +
            $"{Link("Set memory", "operate/volumes-and-memory.md#set-memory")}"),
    ];
}
