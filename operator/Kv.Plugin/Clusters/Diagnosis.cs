using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <param name="IsFault">False for a warning, which does not affect the exit code.</param>
internal sealed record Finding(string Reason, string Message, string Advice, bool IsFault)
{
    /// <summary>A line to paste; null if there is none.</summary>
    public string? Command { get; init; }
}

/// <summary>Finds what is wrong with a cluster. Most advice comes from the tables of docs/troubleshooting.md.</summary>
internal static partial class Diagnosis
{
    public const string StaleStatus = "StaleStatus";
    public const string PodsNotReady = "PodsNotReady";

    /// <summary>The operator renews a status every five minutes.</summary>
    private static readonly TimeSpan StatusAgeMax = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan RepairShownFor = TimeSpan.FromDays(7);

    private static readonly string[] BackupConditions =
        [ConditionTypes.BackupReady, ConditionTypes.DestinationReady, ConditionTypes.CopyDestinationReady,
            ConditionTypes.CopyReady, ConditionTypes.ArchiveReady, ConditionTypes.ArchiveVerified];

    private const string CheckOperator = "Check that the operator runs and watches this namespace.";

    /// <summary>The conditions to report, the most urgent first. NAME stands for the name and namespace.</summary>
    private static readonly (string Type, string Status, bool IsFault, string Advice)[] Watched =
    [
        (ConditionTypes.Available, "False", true, ""),
        (ConditionTypes.Degraded, "True", true, ""),
        (ConditionTypes.SpecValid, "False", true, ""),
        (ConditionTypes.MemberUnreachable, "True", true,
            "If its node runs, check the NetworkPolicies, DNS and certificates."),
        (ConditionTypes.Following, "False", true, "Follow the message, and read the log of the standby's pod."),
        (ConditionTypes.Promotable, "False", false, "Correct this now, before you need the standby."),
        (ConditionTypes.Promotable, "True", false, "A promotion would work, but correct this first if you can."),
        (ConditionTypes.SourceNotified, "False", false,
            "The old source does not stop by itself, so hibernate it. Allow writing below replaced/ in its archive, " +
            "or remove spec.standby."),
        (ConditionTypes.AuthorityLost, "True", false, "Give clients their new certificates, and the new CA."),
        (ConditionTypes.StorageReady, "False", false, "Check the members' PVCs with kubectl describe pvc."),
        (ConditionTypes.StorageReady, "True", false, "Follow the message."),
        (ConditionTypes.BackupReady, "False", false, "Run kubectl kv backups NAME, and correct the cause."),
        (ConditionTypes.DestinationReady, "False", false, "Correct the destination in spec.snapshots, or its rights."),
        (ConditionTypes.CopyDestinationReady, "False", false, "Correct spec.snapshots.copyTo, or its rights."),
        (ConditionTypes.CopyReady, "False", false, "Run kubectl kv backups NAME."),
        (ConditionTypes.ArchiveReady, "False", false, "Read the log of the archiver's pod."),
        (ConditionTypes.ArchiveReady, "True", false,
            "Restores still work, but the archive grows until you correct this."),
        (ConditionTypes.ArchiveVerified, "False", false, "Take a snapshot now, with kubectl kv snapshot NAME."),
        .. BackupConditions.Select(type => (type, "Unknown", false, "Do not rely on this backup until this is True.")),
        (ConditionTypes.ForeignBackups, "True", false, "If this cluster should have their data, restore one of them."),
        (ConditionTypes.DeletionProtected, "False", false,
            "Install the operator's chart with deletionProtection: true."),
        (ConditionTypes.Paused, "True", false, "The operator repairs nothing until you set spec.paused to false."),
        (ConditionTypes.LeaderPreferred, "False", false,
            "If this lasts, check spec.preferredLeaderZones and the members there."),
        (ConditionTypes.FaultTolerant, "False", false,
            "Add nodes or zones, and spread the members with spec.scheduling."),
        (ConditionTypes.Open, "True", false, "Set spec.tls.peer, and spec.tls.client.requireClientCertificate."),
    ];

    private static readonly Dictionary<string, string> Commands = new()
    {
        [Reasons.QuorumLost] =
            "Bring back the members' nodes and volumes. If you cannot, run kubectl kv recover NAME. " +
            "If their files are damaged, use kubectl kv restore, or without a backup kubectl kv accept.",
        [Reasons.DataLost] = "Run kubectl kv backups NAME, then kubectl kv restore NAME.",
        [Reasons.SourceSilent] =
        "Check the source and its archiver. If it is lost, run kubectl kv promote NAME --force.",
        [Reasons.SecretMissing] = "Create the Secret that the message names, or correct its name in the spec.",
        [Reasons.ClaimMissing] = "Create the PVC that the message names, or correct its name in the spec.",
        [Reasons.LowSpace] = "Expand the volumes, or run kubectl kv top NAME and delete keys.",
        [Reasons.LowMemory] = "Raise the memory that the message names, or run kubectl kv top NAME and delete keys.",
        [Reasons.StoreFull] = "Raise the limit that the message names. Or run kubectl kv top NAME, and delete keys.",
    };

    private static readonly Lazy<Dictionary<string, string>> Manual = new(ReadManual);

    public static IReadOnlyList<Finding> Of(ClusterView cluster, MemberPods pods, DateTimeOffset now) =>
    [
        .. OfMembers(cluster, pods, now).Concat(Find(cluster, now)).Concat(OfAuthentication(cluster))
            .Concat(OfOldSource(cluster)).Concat(OldKeys.Find(cluster)).OrderByDescending(each => each.IsFault)
            .DistinctBy(each => (each.Reason, each.Message)),
    ];

    /// <summary>A standby takes no backups before its promotion, so there are none to doubt.</summary>
    public static bool DoubtsBackups(ClusterView cluster) =>
        !cluster.IsStandby &&
        BackupConditions.Any(type => cluster.Condition(type) is not null && !cluster.Says(type));

    public static string? AdviceFor(string reason) =>
        Commands.GetValueOrDefault(reason) ?? Manual.Value.GetValueOrDefault(reason);

    private static IEnumerable<Finding> OfMembers(ClusterView cluster, MemberPods pods, DateTimeOffset now)
    {
        if (cluster.Members.Where(pods.Contradicts).Select(each => each.Text(MemberField.Name))
            .ToArray() is [_, ..] names)
        {
            yield return new Finding(
                PodsNotReady,
                $"The status is out of date. These members have no ready pod: {string.Join(", ", names)}.",
                $"Check their pods and nodes. {CheckOperator}",
                true);
        }

        foreach (JsonNode member in cluster.Members)
        {
            if (member.Text(MemberField.DamagedFile) is { Length: > 0 } file)
            {
                yield return new Finding(
                    "FileDamaged",
                    $"The {file} of {member.Text(MemberField.Name)} is damaged or gone, so it may not start again.",
                    "Take a snapshot now. Then delete its PVC, and it serves until it is replaced.",
                    true);
            }

            if (now - member.Time(MemberField.RepairedAt) is not { } age || age > RepairShownFor)
                continue;
            yield return new Finding(
                "MemberRepaired",
                $"{member.Text(MemberField.Name)} repaired its damaged database or log {Screen.Age(age)} ago.",
                "Read its log, and check its disk and its node's memory.",
                false);
        }
    }

    private static IEnumerable<Finding> Find(ClusterView cluster, DateTimeOffset now)
    {
        // The API server fills in the defaults of a status, so even a new cluster has one.
        if (cluster.Status.At(StatusField.Phase) is null)
            yield return new Finding("NoStatus", "The operator has not seen this cluster yet.", CheckOperator, true);
        if (now - cluster.Status.Time(StatusField.ObservedAt) is { } age && age > StatusAgeMax)
            yield return new Finding(StaleStatus, $"This status is {Screen.Age(age)} old.", CheckOperator, true);
        foreach ((string type, string status, bool isFault, string advice) in Watched)
        {
            if (!cluster.Says(type, status))
                continue;
            JsonNode?[] entries = type == ConditionTypes.Degraded ? cluster.Problems : [cluster.Condition(type)];
            foreach (JsonNode? entry in entries)
            {
                string reason = entry.Text("reason");
                if (IsExpected(cluster, type, reason))
                    continue;
                string title = isFault ? reason : $"{type}={status} ({reason})";
                var finding = new Finding(title, entry.Text("message"), AdviceOn(cluster, reason, advice), isFault)
                {
                    Command = reason == Reasons.Replaced && cluster.IsAsleep
                        ? SiteHints.CommandToFollowFrom(cluster)
                        : NextCommands.For(reason, cluster.Name, cluster.Scope),
                };
                yield return AwaitsResume(cluster, reason) ? WithResume(finding, cluster) : finding;
            }
        }
    }

    private static bool AwaitsResume(ClusterView cluster, string reason) =>
        cluster.Says(ConditionTypes.Paused) &&
        reason is Reasons.MemberDown or Reasons.MemberReplacing or Reasons.Replaced;

    private static Finding WithResume(Finding finding, ClusterView cluster) => finding with
    {
        Advice = "The operator does nothing while the cluster is paused. Let it go on:",
        Command = $"kubectl patch kvcluster {cluster.Arguments} {Kubectl.ManagerFlag} " +
            """--type merge -p '{"spec":{"paused":false}}'""",
    };

    // A cluster that a person has hibernated matches its spec, so the operator lists no problem.
    private static IEnumerable<Finding> OfOldSource(ClusterView cluster)
    {
        if (!cluster.IsReplaced || !cluster.IsAsleep ||
            cluster.Problems.Any(each => each.Text("reason") == Reasons.Replaced))
        {
            yield break;
        }

        yield return new Finding(
            Reasons.Replaced, "Awake, it could be a second writer.", "Make this site a standby.", false)
        {
            Command = SiteHints.CommandToFollowFrom(cluster),
        };
    }

    // The operator only waits for this, but the cluster is open to all clients meanwhile.
    private static IEnumerable<Finding> OfAuthentication(ClusterView cluster)
    {
        // Restored data can have authentication on before the operator has a user there.
        if (cluster.Problems.Any(each => each.Text("reason") == Reasons.AccessDenied))
            yield break;

        bool isAwaited = cluster.Spec.IsTrue(SpecField.AuthEnabled) && !cluster.Status.IsTrue(StatusField.AuthEnabled);
        if (isAwaited && cluster.Says(ConditionTypes.Available) &&
            cluster.Status.Text(StatusField.AuthMessage) is { Length: > 0 } cause)
        {
            string message = $"The spec asks for authentication, but it is still off. {cause}";
            yield return new Finding("AuthenticationOff", message, "Follow the message, or correct spec.auth.", true)
            {
                Command = cluster.EditCommand,
            };
        }
    }

    private static bool IsExpected(ClusterView cluster, string type, string reason)
    {
        if (reason is Reasons.Forming or Reasons.Hibernated or Reasons.NoneYet or Reasons.Starting or Reasons.Prepared)
            return true;

        // While StorageReady is true, any reason but this one is a warning.
        if (reason == Reasons.AllBound)
            return true;
        if (type == ConditionTypes.ArchiveReady && reason == Reasons.Archiving)
            return true;
        if ((cluster.IsAsleep || cluster.IsStandby) && reason is Reasons.Suspended or Reasons.Standby)
            return true;

        // Without a quorum, advice about a single member or about the number of members would be misleading.
        return cluster.Says(ConditionTypes.Available, "False") &&
            (type == ConditionTypes.FaultTolerant || reason == Reasons.MemberDown);
    }

    private static string AdviceOn(ClusterView cluster, string reason, string general) => reason switch
    {
        Reasons.QuorumLost when cluster.Status.At(StatusField.Recovery) is not null =>
            "A restore has stopped the members. Follow it with kubectl get kvr.",
        Reasons.QuorumLost or Reasons.DataLost when cluster.IsReplaced =>
            "A standby has replaced this cluster. While that site serves, a recovery here makes a second writer.",
        Reasons.QuorumLost when cluster.Problems.Any(each => IsCuredWithoutRecovery(each.Text("reason"))) =>
            "First cure the faults of the pods below, which needs no recovery. Then look at the status again.",
        Reasons.Sealed when cluster.IsSealed =>
            "Check the standby's status. Then run the switchover again, to finish it or with --call-off.",
        Reasons.TooFewMembers when cluster.Spec.Number(SpecField.Replicas) >= 3 =>
            "Wait for the missing members to join. If a pod is Pending, give it a node.",
        Reasons.TooFewMembers => "Run at least three members.",
        _ => (AdviceFor(reason) ?? general).Replace("NAME", cluster.Arguments, StringComparison.Ordinal),
    };

    private static bool IsCuredWithoutRecovery(string reason) =>
        reason is Reasons.PodImageMissing or Reasons.PodOutOfMemory;

    private static Dictionary<string, string> ReadManual()
    {
        using var reader =
            new StreamReader(typeof(Diagnosis).Assembly.GetManifestResourceStream("troubleshooting.md")!);
        return ReasonRow().Matches(reader.ReadToEnd()).DistinctBy(row => row.Groups[1].Value)
            .ToDictionary(row => row.Groups[1].Value, row => Markdown().Replace(row.Groups[2].Value, "$1"));
    }

    [GeneratedRegex(@"^\| `(\w+)` \| [^|]+ \| ([^|]+) \|\r?$", RegexOptions.Multiline)]
    private static partial Regex ReasonRow();

    [GeneratedRegex(@"\[([^\]]*)\]\([^)]*\)|`|\*\*")]
    private static partial Regex Markdown();
}
