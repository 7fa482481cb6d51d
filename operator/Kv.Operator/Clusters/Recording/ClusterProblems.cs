using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Lists every problem that makes a cluster degraded. The plan stops at the first rule that has an action,
/// so the planned step alone would hide the other problems.</summary>
internal static class ClusterProblems
{
    /// <summary>How long a sidecar may keep its pod unready before it is reported.</summary>
    private static readonly TimeSpan SidecarStartMax = TimeSpan.FromMinutes(2);

    /// <summary>Returns all problems of the cluster. A problem that blocks the planned action comes first, because the
    /// first problem becomes the reason of the condition Degraded, and users' scripts wait for that reason.</summary>
    public static Assessment[] Of(PlanContext context, Step step)
    {
        IEnumerable<Assessment> all = From(step.Action)
            .Concat(From([.. step.Refusals.Select(refusal => RefusalAdvice.Report(context, refusal))]))
            .Concat(From(step.OtherProblem, step.LaterProblem))
            .Concat(OfMembers(context, step))
            .Concat(OfLaterRules(context, step))
            .Concat(step.AdoptionDelay is { } delay ? [Assessment.Problem(Reasons.AdoptionDelayed, delay)] : []);
        return [.. all.Distinct()];
    }

    /// <summary>Converts the blocked actions among the given ones to problems. An invalid spec is left out, because it
    /// harms no member and has its own condition, SpecValid.</summary>
    private static IEnumerable<Assessment> From(params ClusterAction?[] actions) => actions
        .OfType<ClusterAction.Blocked>()
        .Where(blocked => blocked.BlockReason != BlockReason.InvalidSpec)
        .Select(blocked => Assessment.Problem(blocked.BlockReason.ToString(), blocked.Why));

    /// <summary>Lists the members' problems for the status: members whose node is down, pods that do not run, members
    /// that are unhealthy without such a cause, failing sidecars, and a failed member whose replacement does not vote
    /// yet.</summary>
    private static IEnumerable<Assessment> OfMembers(PlanContext context, Step step)
    {
        // A node that is down comes first, because it explains whatever else is wrong with its member. The state of a
        // pod on that node is left out, because the kubelet no longer updates it.
        bool isMeantToRun = StatusReport.HibernationPhaseOf(context) is null;
        foreach (MemberContext member in context.Members.Where(member => isMeantToRun && IsOnDeadNode(member)))
            yield return Assessment.Problem(Reasons.MemberDown, DescribeDeadNode(context, member));

        foreach (MemberContext member in context.Members.Where(member => !IsOnDeadNode(member)))
        {
            if (member.Pod is { Problem: not PodProblem.None } pod)
                yield return Assessment.Problem($"Pod{pod.Problem}", DescribeProblem(pod));
        }

        // A member that does not answer is reported as down only if it should run and the operator can ask it.
        // Hibernation, a denied login and missing certificates all explain a missing answer.
        bool lacksCertificates = context.Observed is { AreCertificatesReady: false, Members: null };
        if (isMeantToRun && !step.IsLockedOut && !lacksCertificates)
        {
            foreach (MemberContext member in context.Ready.Where(IsSilent))
            {
                string state = member.Pod is null ? "has no pod." : "is unhealthy. Check its pod and its log.";
                yield return Assessment.Problem(Reasons.MemberDown, $"{member.Name} {state}");
            }
        }

        foreach (MemberContext member in context.Ready.Where(each => isMeantToRun && HasFailingSidecar(context, each)))
        {
            yield return Assessment.Problem(
                Reasons.SidecarFailing, $"Pod {member.Name} is not in the client Service: {member.Pod!.ProblemText}");
        }

        if (context.IsReplacing)
        {
            yield return Assessment.Problem(
                Reasons.MemberReplacing, "A member has failed. Its replacement does not vote yet.");
        }
    }

    /// <summary>Whether a sidecar keeps the pod unready although kv-node runs. The state of a pod on a node that is
    /// down is out of date, and the sidecar of an unhealthy member may only be waiting for that member.</summary>
    private static bool HasFailingSidecar(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { Problem: PodProblem.None, Inspection: null, AwaitsStart: false } pod)
            return false;
        return pod is { IsTerminating: false, IsFinished: false, NodeDownSince: null } && pod.Sidecar switch
        {
            SidecarProblem.CannotStart => true,
            SidecarProblem.KeepsExiting => member.IsHealthy,
            SidecarProblem.NotReady =>
                member.IsHealthy && context.Now - (pod.ReadinessChangedAt ?? pod.CreatedAt) >= SidecarStartMax,
            _ => false,
        };
    }

    private static bool IsOnDeadNode(MemberContext member) =>
        member is { IsHealthy: false, Pod: { Node.Length: > 0, NodeDownSince: not null } };

    /// <summary>Says that a member's node is down, and whether and when the operator replaces the member.</summary>
    private static string DescribeDeadNode(PlanContext context, MemberContext member)
    {
        string cause = $"The node {member.Pod!.Node} is down, so {member.Name} does not serve.";
        if (!context.Quorum.Holds)
            return $"{cause} Bring the node back, because no member can be replaced without a quorum.";
        if (member.Record.Phase != MemberPhase.Ready || context.Desired.IsPaused)
            return cause;

        // The timeout counts from when both the node and the member were down.
        DateTimeOffset? downSince = new[] { member.Pod.NodeDownSince, member.Record.SilentSince }.Max();
        return $"{cause} Unless the node returns, the member is replaced after " +
            $"{downSince + context.Desired.Times.NodeTimeout:u} (spec.repair.nodeTimeoutSeconds), if another node " +
            "has room.";
    }

    private static string DescribeProblem(ObservedPod pod)
    {
        string problem = $"Pod {pod.Member} is not running: {pod.ProblemText}";
        return pod.ProblemAdvice.Length == 0 ? problem : $"{problem.TrimEnd('.', ' ')}. {pod.ProblemAdvice}";
    }

    /// <summary>Whether a member is unhealthy although neither its pod nor its node explains why.</summary>
    private static bool IsSilent(MemberContext member) =>
        !member.IsHealthy && member.Pod is not { Problem: not PodProblem.None } && !IsOnDeadNode(member);

    /// <summary>Returns the problems, such as a failed rollout or a full database, that the planner may not have
    /// reached because it stops at the first rule that chooses an action.</summary>
    private static IEnumerable<Assessment> OfLaterRules(PlanContext context, Step step)
    {
        bool isMeantToServe = context is { HasFormed: true, Desired: { IsDeleting: false, Problem: null } } &&
            StatusReport.HibernationPhaseOf(context) is null;
        if (!isMeantToServe)
        {
            return From(
                TemplateRules.ReportFailure(context),
                context.Desired.StopsItself ? SourceRules.Report(context) : null);
        }

        // In order, these report failed pod settings, a handover to or from another site (two rules), a full database,
        // a refused version, trouble with the snapshot before an upgrade, and a volume that does not grow. Only results
        // that block the cluster count, and no action is carried out here.
        return From(
            TemplateRules.ReportFailure(context),
            SourceRules.Report(context),
            PromotionRules.Report(context),
            AlarmRules.IsMakingRoom(context, step.Reason, step.Action) ? null : AlarmRules.ReportFull(context),
            VersionRules.Refuse(context),
            UpgradeRules.TakeSnapshot(context),
            VolumeRules.AwaitGrowth(context));
    }
}
