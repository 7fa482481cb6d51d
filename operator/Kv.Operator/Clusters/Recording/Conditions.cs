using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds the conditions that the cluster's controller owns. Their types and reasons are documented in
/// docs/troubleshooting.md, and must not change, because users alert on them.</summary>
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
        SetSpecConditions(writer, context.Desired);
        SetAvailable(writer, context, step);
        SetReadyAndProgressing(writer, context.Desired, step);
        SetDegraded(writer, ClusterProblems.Of(context, step), status);
        writer.Set("MembersUpdated", RolloutProgress.Of(context));
        writer.Set("StorageReady", StorageProblems.Assess(context, status.Members ?? []));
        SetAdopted(writer, context);
        SetHibernated(writer, context);
        SetDeletionProtected(writer, step.IsProtected);
        if (FaultTolerance.Of(context, StoredFaultTolerance.Read(status)) is { } tolerance)
            writer.Set(FaultTolerance.ConditionType, tolerance);
        if (LeaderPlace.Of(context, layout.Cluster.Spec.PreferredLeaderZones) is { } place)
            writer.Set(LeaderPlace.ConditionType, place);
        writer.Set(Exposure.ConditionType, exposure);

        status.Conditions = ConditionList.Replace(
            status.Conditions,
            condition => OwnTypes.Contains(condition.Type),
            KstatusConditions.Adapt(writer.Written, step, status.Conditions, context.Now));
    }

    private static void SetSpecConditions(Writer writer, DesiredCluster desired)
    {
        string? problem = desired.Refusal ?? desired.Problem;
        writer.Set(
            "SpecValid", problem is null ? Assessment.True("Valid", "") : Assessment.False("InvalidSpec", problem));
        writer.Set("Paused", desired.IsPaused, desired.IsPaused ? "Paused" : "NotPaused", "");
    }

    private static void SetReadyAndProgressing(Writer writer, DesiredCluster desired, Step step)
    {
        var blocked = step.Action as ClusterAction.Blocked;
        string reason = blocked?.BlockReason.ToString() ?? step.Reason.ToString();
        bool hasNothingToDo = step.Action is ClusterAction.Nothing;
        bool isReady = hasNothingToDo && !desired.IsPaused;

        // A hibernated cluster and a standby get no condition Ready. They are not ready, but Helm and Flux would wait
        // for them if the condition were false.
        bool isIdleOnPurpose = hasNothingToDo && step.Reason is ProgressReason.Hibernated or ProgressReason.Standby;
        if (!isIdleOnPurpose)
            writer.Set("Ready", isReady ? Assessment.True(AllAsWanted, "") : Assessment.False(reason, step.Describe()));

        bool isProgressing = !hasNothingToDo && blocked is null && !desired.IsPaused;
        writer.Set("Progressing", isProgressing, reason, step.Describe());
    }

    private static void SetAvailable(Writer writer, PlanContext context, Step step)
    {
        Quorum quorum = context.Quorum;
        if (quorum.Holds || (step.IsLockedOut && context.HasFormed))
        {
            // The message does not count the voters, so that a change of the membership does not rewrite a condition
            // that stays true.
            writer.Set("Available", true, "QuorumServes", "A quorum of voters is healthy.");
            return;
        }

        writer.Set("Available", false, ReasonForUnavailability(context, step), step.Describe());
    }

    private static string ReasonForUnavailability(PlanContext context, Step step)
    {
        // A cluster that is being recovered from a snapshot was available before, so it reports an outage and not
        // Forming.
        bool hasNeverServed = !context.HasFormed && context.Observed.Record.Recovery is null;
        if (hasNeverServed)
            return step.IsStandby ? Standby : "Forming";
        if (step.Action is ClusterAction.Blocked { BlockReason: BlockReason.DataLost })
            return "DataLost";
        return StatusReport.HibernationPhaseOf(context) is null ? "QuorumLost" : Hibernated;
    }

    private static void SetHibernated(Writer writer, PlanContext context)
    {
        if (context.Observed.Record.Hibernation is { } sleep)
            writer.Set(Hibernated, sleep.Step == HibernationStep.Asleep, sleep.Step.ToString(), "");
    }

    private static void SetDeletionProtected(Writer writer, bool? isEnforced)
    {
        const string Missing =
            "The API server would delete this cluster. It needs Kubernetes 1.30 or later, and the admission " +
            "policies of the operator's chart.";
        if (isEnforced == true)
            writer.Set(DeletionProtection.ConditionType, Assessment.True("Enforced", ""));
        else if (isEnforced == false)
            writer.Set(DeletionProtection.ConditionType, Assessment.False("PolicyMissing", Missing));
    }

    private static void SetDegraded(Writer writer, Assessment[] problems, KvClusterStatus status)
    {
        status.Problems = ClusterProblems.Rank(problems);
        if (problems is [var first, ..])
            writer.Set("Degraded", true, first.Reason, first.Message);
        else
            writer.Set("Degraded", false, "AllMembersServe", "");
    }

    private static void SetAdopted(Writer writer, PlanContext context)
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
