using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds a cluster's conditions. Their types and reasons are documented in docs/troubleshooting.md. Users
/// alert on them; do not change them.</summary>
public static class Conditions
{
    public const string Hibernated = nameof(Hibernated);
    public const string Standby = nameof(Standby);

    private const string AllAsWanted = nameof(ProgressReason.AllAsWanted);

    private static readonly string[] OwnTypes =
    [
        "SpecValid", "Paused", "Available", "Ready", "Progressing", "Degraded", "MembersUpdated", "StorageReady",
        "Adopted", "Stalled", FaultTolerance.ConditionType, Exposure.ConditionType, Hibernated,
        DeletionProtection.ConditionType, LeaderPlace.ConditionType,
    ];

    public static void Write(
        ClusterLayout layout, PlanContext context, Step step, Assessment exposure, KvClusterStatus status)
    {
        var writer = new Writer(layout.Cluster.Generation() ?? 0, context.Now, status.Conditions ?? []);
        var blocked = step.Action as ClusterAction.Blocked;
        bool isDone = step.Action is ClusterAction.Nothing && !context.Desired.IsPaused;

        string? problem = context.Desired.Refusal ?? context.Desired.Problem;
        writer.Set("SpecValid", problem is null, problem is null ? "Valid" : "InvalidSpec", problem ?? "");
        writer.Set("Paused", context.Desired.IsPaused, context.Desired.IsPaused ? "Paused" : "NotPaused", "");
        Available(writer, context, step);
        string reason = blocked?.BlockReason.ToString() ?? step.Reason.ToString();

        // A sleeping cluster or a standby is not ready, but Helm and Flux must not wait for it.
        if (step is not { Reason: ProgressReason.Hibernated or ProgressReason.Standby, Action: ClusterAction.Nothing })
            writer.Set("Ready", isDone, isDone ? AllAsWanted : reason, isDone ? "" : step.Message);
        bool isMoving = !isDone && blocked is null && !context.Desired.IsPaused;
        writer.Set("Progressing", isMoving, reason, step.Message);
        Degraded(writer, ClusterProblems.Of(context, step), status);
        writer.Set("MembersUpdated", RolloutProgress.Of(context));
        writer.Set("StorageReady", StorageProblems.Assess(context, status.Members ?? []));
        Adoption(writer, context);
        Sleep(writer, context);
        Protection(writer, step.IsProtected);
        if (FaultTolerance.Of(context, status) is { } tolerance)
            writer.Set(FaultTolerance.ConditionType, tolerance);
        if (LeaderPlace.Of(context, layout.Cluster.Spec.PreferredLeaderZones) is { } place)
            writer.Set(LeaderPlace.ConditionType, place);
        writer.Set(Exposure.ConditionType, exposure);
        status.Conditions = ConditionList.Replace(
            status.Conditions,
            condition => OwnTypes.Contains(condition.Type),
            KstatusConditions.Adapt(writer.Written, step, status.Conditions, context.Now));
    }

    private static void Available(Writer writer, PlanContext context, Step step)
    {
        Quorum quorum = context.Quorum;
        if (quorum.Holds || (step.IsLockedOut && context.HasFormed))
        {
            // The message has no counts, so that membership changes do not rewrite a condition that stays true.
            writer.Set("Available", true, "QuorumServes", "A quorum of voters is healthy.");
            return;
        }

        // A cluster being recovered from a snapshot was available before, so report an outage rather than Forming.
        string reason = !context.HasFormed && context.Observed.Record.Recovery is null
            ? step.IsStandby ? Standby : "Forming"
            : step.Action is ClusterAction.Blocked { BlockReason: BlockReason.DataLost } ? "DataLost"
            : StatusReport.SleepOf(context) is not null ? Hibernated : "QuorumLost";
        writer.Set("Available", false, reason, step.Message);
    }

    private static void Sleep(Writer writer, PlanContext context)
    {
        if (context.Observed.Record.Hibernation is { } sleep)
            writer.Set(Hibernated, sleep.Step == HibernationStep.Asleep, sleep.Step.ToString(), "");
    }

    private static void Protection(Writer writer, bool? isEnforced)
    {
        const string Missing =
            "The API server would delete this cluster. It needs Kubernetes 1.30 or later, and the admission " +
            "policies of the operator's chart.";
        if (isEnforced is { } on)
            writer.Set(DeletionProtection.ConditionType, on, on ? "Enforced" : "PolicyMissing", on ? "" : Missing);
    }

    private static void Degraded(Writer writer, Assessment[] problems, KvClusterStatus status)
    {
        status.Problems = ClusterProblems.Rank(problems);
        if (problems is [var first, ..])
            writer.Set("Degraded", true, first.Reason, first.Message);
        else
            writer.Set("Degraded", false, "AllMembersServe", "");
    }

    private static void Adoption(Writer writer, PlanContext context)
    {
        if (!context.Desired.Adopts)
            return;
        string phase = AdoptionReport.PhaseOf(context);
        string text = phase == "AwaitingFinalize"
            ? "All new members have joined. " +
                "To remove the original etcd members, set spec.bootstrap.fromEtcd.finalize to true."
            : "";
        writer.Set("Adopted", !context.IsAdopting, phase, text);
    }

    private sealed class Writer(long generation, DateTimeOffset now, IList<V1Condition> before)
    {
        public List<V1Condition> Written { get; } = [];

        public void Set(string type, bool isTrue, string reason, string message) =>
            Set(type, Assessment.Of(isTrue, reason, message));

        public void Set(string type, Assessment assessment) =>
            Written.Add(StatusWriter.Condition(before, type, assessment, now.UtcDateTime, generation));
    }
}
