using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Problems;

namespace Kv.Operator.Clusters.Status;

/// <summary>Derives the fields that say whether all is well from the rest of a cluster's status: the problems, the
/// attention, the message and the newest restorable moment. <see cref="StatusWriter"/> does this in every write, so
/// these fields cannot lag behind a condition, and cause no write of their own.</summary>
internal static class HealthSummary
{
    public static void Write(V1KvCluster cluster)
    {
        // Without a phase, the cluster's controller has not looked at the members yet, so an empty list proves nothing.
        KvClusterStatus status = cluster.Status;
        if (status.Phase is null)
            return;

        ListedProblem[] problems = ProblemList.Of(FactsOf(cluster));
        status.Problems = problems.Length == 0 ? null : [.. problems.Select(ToEntry)];
        status.Attention = problems.FirstOrDefault()?.Urgency ?? Urgencies.None;
        status.Message = (MessageOfIdleCluster(status, problems) ?? status.Message) is { } message
            ? PrintableText.OfLines(message)
            : null;
        WriteRestorable(cluster);
    }

    private static KvProblem ToEntry(ListedProblem problem) => new()
    {
        Reason = problem.Reason,
        Urgency = problem.Urgency,
        Message = PrintableText.OfLines(problem.Message),
        Advice = problem.Advice,
    };

    /// <summary>Returns null while the operator works or is blocked, because the message must then say why.</summary>
    private static string? MessageOfIdleCluster(KvClusterStatus status, ListedProblem[] problems)
    {
        V1Condition? progress = StoredConditions.Find(status, ConditionTypes.Progressing);
        if (progress is not { Status: "False", Reason: nameof(ProgressReason.AllAsWanted) or Reasons.Standby })
            return null;
        return problems switch
        {
            [] => progress.Message?.Replace(ClusterPlan.Runs, "The cluster is healthy", StringComparison.Ordinal),
            [var only] => $"{only.Reason}: {only.Message}",
            [var worst, ..] => $"{worst.Reason}: {worst.Message} See status.problems for {problems.Length - 1} more.",
        };
    }

    /// <summary>Moves status.restorableUntil forward to what the archive, the schedule or a standby's replay has
    /// reached. Only the cluster's controller moves it back, because it starts from the existing KvSnapshots.</summary>
    private static void WriteRestorable(V1KvCluster cluster)
    {
        KvClusterStatus status = cluster.Status;
        bool isNoneLeft = StoredConditions.Find(status, ConditionTypes.BackupReady)?.Reason == Reasons.NoneLeft;
        DateTime? scheduled = isNoneLeft ? null : status.Snapshots?.LastSuccess;
        DateTime? archived = status.Archive?.Until;
        DateTime? replayed = ClusterLayout.IsStandbyCluster(cluster) ? status.Standby?.AsOf : null;
        status.RestorableUntil = new[] { status.RestorableUntil, scheduled, archived, replayed }.Max();
        status.Backup = (status.RestorableUntil, archived, replayed) switch
        {
            (null, _, _) => "None",
            (_, not null, _) => "Archive",
            (_, _, not null) => "Standby",
            _ => "Snapshot",
        };
    }

    private static HealthFacts FactsOf(V1KvCluster cluster)
    {
        KvClusterStatus status = cluster.Status;
        IEnumerable<KvOldKeyStatus> oldKeys = [.. status.Snapshots?.OldKeys ?? [], .. status.Archive?.OldKeys ?? []];
        bool isAuthBlocked = status.Auth is { Message.Length: > 0, Enabled: not true };
        return new HealthFacts(cluster.Name(), cluster.Namespace())
        {
            ObservedAt = status.ObservedAt,
            Listed = [.. (status.Problems ?? []).Select(each => new ListedProblem(each.Reason, each.Message))],
            Conditions = [.. (status.Conditions ?? []).Select(FactOf)],
            Members = [.. (status.Members ?? []).Select(FactOf)],
            MissingKeys = [.. oldKeys.Where(key => key.Missing == true).Select(key => key.Recipient ?? "")],
            CertificatesExpireAt = status.CertificatesExpireAt,
            AuthObstacle = status.Auth?.Message ?? "",
            AwaitsAuthentication = isAuthBlocked && new ClusterLayout(cluster, new()).Spec.Auth?.Enabled == true,
            WantedReplicas = cluster.Spec.Replicas,
            ReadyReplicas = status.ReadyReplicas ?? 0,
            SpreadsOverNodes = cluster.Spec.Scheduling?.NodeSpread != SpreadRule.Off,
            SpreadsOverZones = cluster.Spec.Scheduling?.ZoneSpread != SpreadRule.Off,
            IsAsleep = status.Hibernation?.Step == HibernationSteps.Asleep,
            IsStandby = ClusterLayout.IsStandbyCluster(cluster),
            IsSealed = status.Seal?.Step is SealStep.Sealing or SealStep.Sealed,
            IsReplaced = status.Archive?.Replaced == true,
            IsRecovering = status.Recovery is not null,
        };
    }

    private static ConditionFact FactOf(V1Condition condition) => new(
        condition.Type, condition.Status, condition.Reason, condition.Message ?? "", condition.LastTransitionTime);

    private static MemberFact FactOf(KvMemberStatus member) =>
        new(member.Name, member.DamagedFile ?? "", member.RepairedAt);
}
