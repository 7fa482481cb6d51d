using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning;

/// <summary>The planning step of a reconcile pass. Asks <see cref="ClusterPlan"/> for the next action, and decides
/// whether a problem that the pass has met while it prepared and observed the cluster is reported in place of that
/// action or beside it.</summary>
internal static class StepChooser
{
    /// <summary>Chooses what a reconcile pass does and reports. The planning rules choose the action. A problem that
    /// the pass has met outside those rules, such as a refused Service or a denied login, is then reported beside that
    /// action, or in its place if the action would achieve nothing.</summary>
    public static Step Choose(DesiredCluster desired, ObservedCluster observed, PassProblems problems)
    {
        Step step = problems.OfPreparation is { } problem
            ? ChooseDespite(problem, desired, observed, problems.LacksCertificates)
            : ChooseByRules(desired, observed);
        return AddDenial(step with { IsLockedOut = problems.IsLockedOut }, problems.Denial);
    }

    private static Step ChooseByRules(DesiredCluster desired, ObservedCluster observed)
    {
        Decision decision = ClusterPlan.Explain(desired, observed);
        return new Step(desired, decision.Rule.Reason, decision.Action)
        {
            IsLastResort = ClusterPlan.IsLastResort(decision.Rule),
            Refusals = decision.Refusals,
            LaterProblem = decision.LaterProblem,
        };
    }

    /// <summary>Chooses the step for a cluster that has a problem with a Service or a certificate. Such a problem keeps
    /// a new cluster from forming. A cluster that has formed is still maintained, and the problem becomes the step only
    /// when there is nothing else to do.</summary>
    private static Step ChooseDespite(
        ClusterAction problem, DesiredCluster desired, ObservedCluster observed, bool lacksCertificates)
    {
        // This step takes no action, and only reports the problem.
        var report = Step.ForProblem(desired, problem);
        bool hasFormed = observed.Record.ClusterId != 0;
        if (!hasFormed)
            return report;

        Step planned = ChooseByRules(desired, observed);

        // A step of last resort only waits for something minor, so the problem matters more.
        if (planned.Action is ClusterAction.Nothing || planned.IsLastResort)
            return report;

        // If the plan waits for members that the operator cannot ask without certificates, or for a switch of TLS, then
        // the problem is the real cause of that wait.
        bool mayWaitForProblem = lacksCertificates || planned.Reason == ProgressReason.SwitchingTls;
        if (planned.Action.IsPassive && mayWaitForProblem)
            return report;

        return planned with { Desired = report.Desired, OtherProblem = problem as ClusterAction.Blocked };
    }

    /// <summary>Makes the step report that the members deny the operator access, if they do. The denial replaces the
    /// step's action only if that action would achieve nothing, so an action that needs no access, such as recreating a
    /// pod, still runs.</summary>
    /// <param name="denial">The status message about the denied access; null if no member has denied it.</param>
    private static Step AddDenial(Step step, string? denial)
    {
        if (denial is null || step.Desired.IsPaused || step.Desired.Problem is not null)
            return step;

        var denied = new ClusterAction.Blocked(BlockReason.AccessDenied, denial);

        // A step of last resort only waits for something minor. If the operator is locked out, no member tells it
        // anything, so a wait for the members would never end.
        bool hasNothingToDo = step.Action is ClusterAction.Nothing || step.IsLastResort;
        bool waitsInVain = step.IsLockedOut && step.Action.IsPassive;
        return hasNothingToDo || waitsInVain
            ? step with { Action = denied }
            : step with { OtherProblem = step.OtherProblem ?? denied };
    }
}
