using Kv.Operator.Api;

namespace Kv.Operator.Problems;

/// <summary>Chooses the urgency and the advice of a problem.</summary>
internal static class ProblemRating
{
    /// <summary>The reasons that keep members from running although their data is intact.</summary>
    private static readonly string[] CurableWithoutRecovery =
        [Reasons.PodImageMissing, Reasons.PodOutOfMemory, Reasons.NotAllowed];

    /// <summary>Gives a problem that the cluster's controller has observed the usual urgency and advice of its reason.
    /// </summary>
    public static ListedProblem Of(ListedProblem problem)
    {
        if (ObservedKinds.All.FirstOrDefault(kind => kind.Reason == problem.Reason) is { } observed)
            return observed.With(problem.Message);
        var entry = ReasonAdvice.Find(problem.Reason);
        return problem with
        {
            Urgency = entry?.Urgency ?? Urgencies.Today,
            Advice = (entry?.PlainSteps ?? entry?.Steps)?.Plain ?? "Follow the message.",
        };
    }

    /// <summary>Fits a problem to the cluster's present state, and puts the cluster's name into its advice.</summary>
    public static ListedProblem Adapt(ListedProblem problem, HealthFacts facts)
    {
        string urgency = problem.Reason switch
        {
            Reasons.Replaced when facts.IsAsleep => Urgencies.Today,
            Reasons.SidecarFailing when facts.ReadyReplicas == 0 => Urgencies.Now,
            _ => problem.Urgency,
        };
        string advice = AdviceForState(facts, problem.Reason) ?? problem.Advice;
        return problem with
        {
            Urgency = urgency,
            Advice = AdviceText.Fill(advice, $"{facts.Name} -n {facts.Namespace}"),
        };
    }

    /// <summary>Whether the operator would handle the problem by itself if the cluster were not paused.</summary>
    public static bool IsHeldUpByPause(bool isPaused, string reason) =>
        isPaused && reason is Reasons.MemberDown or Reasons.MemberReplacing or Reasons.Replaced or Reasons.QuorumLost;

    /// <summary>Returns advice that depends on the cluster's state, or null if the reason's usual advice applies.
    /// </summary>
    private static string? AdviceForState(HealthFacts facts, string reason) => reason switch
    {
        _ when IsHeldUpByPause(facts.Says(ConditionTypes.Paused), reason) =>
            "The operator does nothing while the cluster is paused. Set spec.paused to false.",
        Reasons.QuorumLost when facts.IsRecovering =>
            "A restore has stopped the members. Its KvRestore shows the progress.",
        Reasons.QuorumLost or Reasons.DataLost when facts.IsReplaced =>
            "A standby has replaced this cluster. While that site serves, a recovery here makes a second writer.",
        Reasons.QuorumLost when facts.Lists(CurableWithoutRecovery) =>
            "First correct the other faults listed here, which needs no recovery. Then look at the status again.",
        Reasons.MemberDown when facts.Says(ConditionTypes.Available, "False") =>
            "Bring this member back, because the operator replaces no member without a quorum.",
        Reasons.Replaced when facts.IsAsleep => "Make this site a standby of the site that serves.",
        Reasons.Sealed when facts.IsSealed =>
            "Check the standby's status. Then run the switchover again to finish it, or add --call-off to end it.",
        Reasons.TooFewMembers when facts.WantedReplicas >= 3 =>
            "Wait for the missing members to join. If a pod is Pending, give it a node.",
        _ => null,
    };
}
