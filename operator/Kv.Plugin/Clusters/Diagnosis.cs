using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Advising;
using Kv.Plugin.EarlierReleases;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Finds what is wrong with a cluster, and chooses the advice for each problem.</summary>
internal static class Diagnosis
{
    private const string Gap = nameof(StandbyState.Gap);

    /// <summary>A status that is older than this counts as stale, because a running operator renews each status every
    /// five minutes.</summary>
    private static readonly TimeSpan StatusAgeMax = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan RepairShownFor = TimeSpan.FromDays(7);

    /// <summary>The reasons that keep members from running although their data is intact.</summary>
    private static readonly string[] CurableWithoutRecovery =
        [Reasons.PodImageMissing, Reasons.PodOutOfMemory, Reasons.NotAllowed];

    /// <summary>Lists each of the cluster's problems once, with the serious problems before the warnings.</summary>
    public static IReadOnlyList<Problem> Of(ClusterView cluster, MemberPods pods, DateTimeOffset now)
    {
        Problem[] all =
        [
            .. OfMembers(cluster, pods, now),
            .. OfStatusAge(cluster, now),
            .. OfConditions(cluster),
            .. OfAuthentication(cluster),
            .. OfOldSource(cluster),
            .. OldKeys.Find(cluster),
        ];
        return [.. all.OrderByDescending(each => each.IsSerious).DistinctBy(each => (each.Reason, each.Message))];
    }

    /// <summary>Whether any condition about the backups is False or Unknown. The answer is always false for a standby,
    /// because a standby takes no backups before its promotion.</summary>
    public static bool HasBackupWarning(ClusterView cluster) =>
        !cluster.IsStandby &&
        ConditionAdvice.BackupTypes.Any(type => cluster.Condition(type) is not null && !cluster.Says(type));

    /// <summary>Whether the problem means that the cluster's status no longer describes the cluster.</summary>
    public static bool ShowsOutdatedStatus(Problem problem) =>
        problem.Reason == ProblemAdvice.StaleStatus.Reason || problem.Reason == ProblemAdvice.PodsNotReady.Reason;

    private static IEnumerable<Problem> OfMembers(ClusterView cluster, MemberPods pods, DateTimeOffset now)
    {
        string[] unready = [.. cluster.Members.Where(pods.Contradicts).Select(each => each.Text(MemberField.Name))];
        if (unready.Length > 0)
        {
            yield return Problem.Serious(
                ProblemAdvice.PodsNotReady,
                $"The status is out of date. These members have no ready pod: {string.Join(", ", unready)}.");
        }

        foreach (JsonNode member in cluster.Members)
        {
            string name = member.Text(MemberField.Name);
            if (member.Text(MemberField.DamagedFile) is { Length: > 0 } file)
            {
                yield return Problem.Serious(
                    ProblemAdvice.FileDamaged, $"The {file} of {name} is damaged or gone, so it may not start again.");
            }

            TimeSpan? sinceRepair = now - member.Time(MemberField.RepairedAt);
            if (sinceRepair <= RepairShownFor)
            {
                yield return Problem.Warning(
                    ProblemAdvice.MemberRepaired,
                    $"{name} repaired its damaged database or log {Screen.Age(sinceRepair)} ago.");
            }
        }
    }

    private static IEnumerable<Problem> OfStatusAge(ClusterView cluster, DateTimeOffset now)
    {
        // The API server fills in the defaults of a status, so even a new cluster has a status. Only the operator
        // writes a phase.
        if (cluster.Status.At(StatusField.Phase) is null)
            yield return Problem.Serious(ProblemAdvice.NoStatus, "The operator has not seen this cluster yet.");

        TimeSpan? age = now - cluster.Status.Time(StatusField.ObservedAt);
        if (age > StatusAgeMax)
            yield return Problem.Serious(ProblemAdvice.StaleStatus, $"This status is {Screen.Age(age)} old.");
    }

    private static IEnumerable<Problem> OfConditions(ClusterView cluster)
    {
        foreach (ConditionAdvice condition in ConditionAdvice.All.Where(each => cluster.Says(each.Type, each.Status)))
        {
            // The condition Degraded names only one problem, and status.problems lists all of them.
            JsonNode?[] entries =
                condition.Type == ConditionTypes.Degraded ? cluster.Problems : [cluster.Condition(condition.Type)];
            foreach (JsonNode? entry in entries)
            {
                string reason = entry.Text("reason");
                if (!NeedsNoReport(cluster, condition.Type, reason))
                    yield return Describe(cluster, condition, reason, entry.Text("message"));
            }
        }
    }

    private static Problem Describe(ClusterView cluster, ConditionAdvice condition, string reason, string message)
    {
        string title = condition.IsSerious ? reason : $"{condition.Type}={condition.Status} ({reason})";
        if (cluster.HasStoppedFollowing)
            message = PromotableText.RemoveFrom(message);
        if (IsHeldUpByPause(cluster, reason))
        {
            const string Resume = "The operator does nothing while the cluster is paused. End the pause:";
            return new Problem(title, message, Resume, condition.IsSerious)
            {
                Command = $"kubectl patch kvcluster {cluster.Arguments} {Kubectl.ManagerFlag} " +
                    """--type merge -p '{"spec":{"paused":false}}'""",
            };
        }

        return new Problem(title, message, ChooseAdvice(cluster, condition, reason), condition.IsSerious)
        {
            Command = ChooseCommand(cluster, reason, message),
        };
    }

    private static string? ChooseCommand(ClusterView cluster, string reason, string message) => reason switch
    {
        Reasons.NotAllowed when QuotesAdmissionPolicy(message) => cluster.EditCommand,
        Reasons.EarlierLife => null, // Its message has the commands.
        Reasons.Replaced when cluster.IsAsleep => SiteHints.CommandToFollowFrom(cluster),
        Reasons.SourceReplaced => SiteHints.CommandToFollowSuccessor(cluster),
        Reasons.SourceRestored or Reasons.SourceRebuilt or Reasons.OtherCluster or Gap when cluster.IsStandby =>
            SiteHints.CommandToFollowAgain(cluster),
        _ => NextCommands.For(reason, cluster.Name, cluster.Scope),
    };

    /// <summary>Whether a message quotes the API server's denial by a policy or a webhook, about which the namespace's
    /// quotas say nothing.</summary>
    private static bool QuotesAdmissionPolicy(string message) =>
        message.Contains("ValidatingAdmissionPolicy", StringComparison.Ordinal) ||
        message.Contains("admission webhook", StringComparison.Ordinal);

    /// <summary>Whether the operator would handle the problem by itself if the cluster were not paused.</summary>
    private static bool IsHeldUpByPause(ClusterView cluster, string reason) =>
        cluster.Says(ConditionTypes.Paused) &&
        reason is Reasons.MemberDown or Reasons.MemberReplacing or Reasons.Replaced;

    /// <summary>Warns of a hibernated cluster that a standby has replaced. If a person hibernated that cluster, it
    /// matches its spec, and so the operator lists no problem.</summary>
    private static IEnumerable<Problem> OfOldSource(ClusterView cluster)
    {
        if (!cluster.IsReplaced || !cluster.IsAsleep || HasProblem(cluster, Reasons.Replaced))
            yield break;
        const string Message = "If you wake this cluster, it could be a second writer beside the site that serves.";
        yield return new Problem(Reasons.Replaced, Message, "Make this site a standby.", IsSerious: false)
        {
            Command = SiteHints.CommandToFollowFrom(cluster),
        };
    }

    /// <summary>Reports that the spec asks for authentication which is still off. The operator lists no problem while
    /// it waits to turn authentication on, although all clients can reach the data meanwhile.</summary>
    private static IEnumerable<Problem> OfAuthentication(ClusterView cluster)
    {
        // AccessDenied means that authentication is on, whatever the status says. Restored data can have
        // authentication on before the operator has a user there.
        if (HasProblem(cluster, Reasons.AccessDenied))
            yield break;

        bool isAwaited = cluster.Spec.IsTrue(SpecField.AuthEnabled) && !cluster.Status.IsTrue(StatusField.AuthEnabled);
        string cause = cluster.Status.Text(StatusField.AuthMessage);
        if (isAwaited && cluster.Says(ConditionTypes.Available) && cause.Length > 0)
        {
            string message = $"The spec asks for authentication, but it is still off. {cause}";
            var problem = Problem.Serious(ProblemAdvice.AuthenticationOff, message);
            yield return problem with { Command = cluster.EditCommand };
        }
    }

    /// <summary>Whether a condition's reason describes a normal state, or would distract from a worse problem.
    /// </summary>
    private static bool NeedsNoReport(ClusterView cluster, string type, string reason)
    {
        if (reason is Reasons.Forming or Reasons.Hibernated or Reasons.NoneYet or Reasons.Starting)
            return true;

        // Promotable, StorageReady and ArchiveReady can carry a warning while they are true. These are their reasons
        // when there is nothing to warn of.
        if (reason is Reasons.Prepared or Reasons.AllBound)
            return true;
        if (type == ConditionTypes.ArchiveReady && reason == Reasons.Archiving)
            return true;

        // If a standby has lost track of its source, both conditions have that reason, and one report is enough.
        if (type == ConditionTypes.Promotable && reason == cluster.FollowingReason)
            return true;

        // Either the status shows the warning of EarlierLife instead, or the earlier cluster's snapshots are out of
        // date, because this cluster has since been restored, promoted or replaced.
        if (type == ConditionTypes.ForeignBackups)
        {
            bool hasMovedOn = cluster.IsOutOfService || cluster.Status.At(StatusField.LastRecoveryNumber) is not null;
            return hasMovedOn || EarlierLife.Of(cluster) is not null;
        }

        bool isIdleOnPurpose = cluster.IsAsleep || cluster.IsStandby;
        if (isIdleOnPurpose && reason is Reasons.Suspended or Reasons.Standby)
            return true;

        // Without a quorum, advice about a single member or about the number of members would be misleading.
        bool concernsMembers = type == ConditionTypes.FaultTolerant || reason == Reasons.MemberDown;
        return concernsMembers && cluster.Says(ConditionTypes.Available, "False");
    }

    /// <summary>Returns the most specific advice: first for the cluster's present state, then for the reason, and last
    /// for the condition.</summary>
    private static string ChooseAdvice(ClusterView cluster, ConditionAdvice condition, string reason)
    {
        if (AdviceForState(cluster, reason) is { } specific)
            return specific;
        string steps = Advice.For(reason) ?? condition.Steps?.Plain ?? "";
        return steps.Replace(AdviceText.ClusterPlaceholder, cluster.Arguments, StringComparison.Ordinal);
    }

    /// <summary>Returns advice that depends on the cluster's state, or null if the reason's usual advice applies.
    /// </summary>
    private static string? AdviceForState(ClusterView cluster, string reason) => reason switch
    {
        Reasons.QuorumLost when cluster.Status.At(StatusField.Recovery) is not null =>
            "A restore has stopped the members. Follow it with kubectl get kvr.",
        Reasons.QuorumLost or Reasons.DataLost when cluster.IsReplaced =>
            "A standby has replaced this cluster. While that site serves, a recovery here makes a second writer.",
        Reasons.QuorumLost when HasProblem(cluster, CurableWithoutRecovery) =>
            "First correct the other faults listed here, which needs no recovery. Then look at the status again.",
        Reasons.Sealed when cluster.IsSealed =>
            "Check the standby's status. Then run the switchover again to finish it, or add --call-off to end it.",
        Gap when cluster.IsStandby => Advice.For(Reasons.SourceRestored),
        Reasons.TooFewMembers when cluster.Spec.Number(SpecField.Replicas) >= 3 =>
            "Wait for the missing members to join. If a pod is Pending, give it a node.",
        Reasons.TooFewMembers => "Run at least three members.",
        _ => null,
    };

    private static bool HasProblem(ClusterView cluster, params string[] reasons) =>
        cluster.Problems.Any(each => reasons.Contains(each.Text("reason")));
}
