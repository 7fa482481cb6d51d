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
    public const string Hibernated = ConditionTypes.Hibernated;
    public const string Standby = Reasons.Standby;

    private const string AllAsWanted = nameof(ProgressReason.AllAsWanted);

    private static readonly string[] OwnTypes =
    [
        ConditionTypes.SpecValid, ConditionTypes.Paused, ConditionTypes.Available, ConditionTypes.Ready,
        ConditionTypes.Progressing, ConditionTypes.Degraded, ConditionTypes.MembersUpdated, ConditionTypes.StorageReady,
        ConditionTypes.Adopted, ConditionTypes.Stalled, FaultTolerance.ConditionType, Exposure.ConditionType,
        Hibernated, DeletionProtection.ConditionType, LeaderPlace.ConditionType,
    ];

    /// <summary>Computes the conditions that the cluster's controller owns, such as Ready and Available, and puts them
    /// into a new status. The conditions of other controllers stay as they are.</summary>
    /// <param name="step">The action that this reconcile pass has chosen, with its reason.</param>
    /// <param name="exposure">The value of the condition Open, which says whether callers can reach the data without
    /// credentials.</param>
    /// <param name="problems">The problems that make the cluster degraded.</param>
    public static void Write(
        ClusterLayout layout,
        PlanContext context,
        Step step,
        Assessment exposure,
        Assessment[] problems,
        KvClusterStatus status)
    {
        var writer = new Writer(layout.Cluster.Generation() ?? 0, context.Now, status.Conditions ?? []);
        SetSpecConditions(writer, context.Desired);
        SetAvailable(writer, context, step);
        SetReadyAndProgressing(writer, context.Desired, step);
        SetDegraded(writer, problems);
        writer.Set(ConditionTypes.MembersUpdated, RolloutProgress.Of(context));
        writer.Set(ConditionTypes.StorageReady, StorageProblems.Assess(context, status.Members ?? []));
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

    /// <summary>Sets the conditions SpecValid and Paused. The spec is also reported as invalid while the members run
    /// with the last valid settings in its place.</summary>
    private static void SetSpecConditions(Writer writer, DesiredCluster desired)
    {
        string? problem = desired.Refusal ?? desired.Problem;
        Assessment validity =
            problem is null ? Assessment.True("Valid", "") : Assessment.False(Reasons.InvalidSpec, problem);
        writer.Set(ConditionTypes.SpecValid, validity);
        writer.Set(ConditionTypes.Paused, desired.IsPaused, desired.IsPaused ? "Paused" : "NotPaused", "");
    }

    /// <summary>Sets the conditions Ready and Progressing from the action that this reconcile pass has chosen. A
    /// cluster is ready if nothing is left to do, and progressing if the operator acts or waits without being blocked.
    /// A paused cluster is neither.</summary>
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
        {
            writer.Set(
                ConditionTypes.Ready,
                isReady ? Assessment.True(AllAsWanted, "") : Assessment.False(reason, step.Describe()));
        }

        bool isProgressing = !hasNothingToDo && blocked is null && !desired.IsPaused;
        writer.Set(ConditionTypes.Progressing, isProgressing, reason, step.Describe());
    }

    /// <summary>Sets the condition Available, which says whether a quorum of the voters serves clients. That also holds
    /// if the members deny the operator access while a quorum of their pods is ready (IsLockedOut).</summary>
    private static void SetAvailable(Writer writer, PlanContext context, Step step)
    {
        Quorum quorum = context.Quorum;
        if (quorum.Holds || (step.IsLockedOut && context.HasFormed))
        {
            // The message does not count the voters, so that a change of the membership does not rewrite a condition
            // that stays true.
            writer.Set(ConditionTypes.Available, true, "QuorumServes", "A quorum of voters is healthy.");
            return;
        }

        writer.Set(ConditionTypes.Available, false, ReasonForUnavailability(context, step), step.Describe());
    }

    /// <summary>Returns the reason for a false condition Available: the cluster is still forming, is a standby, has
    /// lost its data, is hibernated on purpose, or has lost its quorum.</summary>
    private static string ReasonForUnavailability(PlanContext context, Step step)
    {
        // A cluster that is being recovered from a snapshot was available before, so it reports an outage and not
        // Forming.
        bool hasNeverServed = !context.HasFormed && context.Observed.Record.Recovery is null;
        if (hasNeverServed)
            return step.IsStandby ? Standby : Reasons.Forming;
        if (step.Action is ClusterAction.Blocked { BlockReason: BlockReason.DataLost })
            return Reasons.DataLost;
        return StatusReport.HibernationPhaseOf(context) is null ? Reasons.QuorumLost : Hibernated;
    }

    private static void SetHibernated(Writer writer, PlanContext context)
    {
        if (context.Observed.Record.Hibernation is { } sleep)
            writer.Set(Hibernated, sleep.Step == HibernationStep.Asleep, sleep.Step.ToString(), "");
    }

    /// <summary>Sets the condition DeletionProtected, which tells the user whether spec.deletionProtection
    /// works.</summary>
    /// <param name="isEnforced">Whether the API server would refuse to delete the KvCluster. If this is null, the
    /// condition is left out.</param>
    private static void SetDeletionProtected(Writer writer, bool? isEnforced)
    {
        const string Missing =
            "The API server would not refuse to delete this cluster. " +
            "spec.deletionProtection needs Kubernetes 1.30 or later, and the admission " +
            "policies of the operator's chart.";
        if (isEnforced == true)
            writer.Set(DeletionProtection.ConditionType, Assessment.True("Enforced", ""));
        else if (isEnforced == false)
            writer.Set(DeletionProtection.ConditionType, Assessment.False("PolicyMissing", Missing));
    }

    /// <summary>Sets the condition Degraded from the first of the given problems.</summary>
    private static void SetDegraded(Writer writer, Assessment[] problems)
    {
        if (problems is [var first, ..])
            writer.Set(ConditionTypes.Degraded, true, first.Reason, first.Message);
        else
            writer.Set(ConditionTypes.Degraded, false, "AllMembersServe", "");
    }

    /// <summary>Sets the condition Adopted, which becomes true when the operator has finished taking over a running
    /// etcd cluster. Other clusters do not get this condition.</summary>
    private static void SetAdopted(Writer writer, PlanContext context)
    {
        if (!context.Desired.Adopts)
            return;
        string phase = AdoptionReport.PhaseOf(context);
        string text = phase == "AwaitingFinalize"
            ? "All new members have joined. " +
                "To remove the original etcd members, set spec.bootstrap.fromEtcd.finalize to true."
            : "";
        writer.Set(ConditionTypes.Adopted, !context.IsAdopting, phase, text);
    }

    /// <summary>Collects the conditions for a new status. A condition whose status is the same as before keeps its
    /// transition time.</summary>
    private sealed class Writer(long generation, DateTimeOffset now, IList<V1Condition> before)
    {
        public List<V1Condition> Written { get; } = [];

        public void Set(string type, bool isTrue, string reason, string message) =>
            Set(type, Assessment.Of(isTrue, reason, message));

        public void Set(string type, Assessment assessment) =>
            Written.Add(StatusWriter.Condition(before, type, assessment, now.UtcDateTime, generation));
    }
}
