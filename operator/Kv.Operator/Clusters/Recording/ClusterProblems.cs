using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Sites.Planning;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Derives all that is wrong with a cluster from what a pass has seen. The plan stops at the first rule that
/// has an action, so its step alone would hide the rest.</summary>
internal static class ClusterProblems
{
    /// <summary>These cost data or writes, so they come first, in this order.</summary>
    private static readonly string[] Worst =
    [
        nameof(BlockReason.DataLost), nameof(BlockReason.Corrupt), nameof(BlockReason.QuorumLost),
        nameof(BlockReason.Replaced), nameof(BlockReason.StoreFull), nameof(BlockReason.Sealed),
    ];

    /// <summary>What blocks the step comes first. That one is the reason of Degraded, for which scripts wait.</summary>
    public static Assessment[] Of(PlanContext context, Step step)
    {
        IEnumerable<Assessment> all = From(step.Action, step.Beside)
            .Concat(OfMembers(context, step))
            .Concat(OfLaterRules(context))
            .Concat(step.AdoptionDelay is { } delay ? [Assessment.Problem("AdoptionDelayed", delay)] : []);
        return [.. all.Distinct()];
    }

    /// <summary>The list for the status, the worst first.</summary>
    public static KvProblem[]? Rank(Assessment[] problems) => problems.Length == 0 ? null :
    [
        .. problems.OrderBy(RankOf).Take(KvProblem.CountMax)
            .Select(each => new KvProblem { Reason = each.Reason, Message = each.Message }),
    ];

    private static int RankOf(Assessment problem) =>
        Worst.Contains(problem.Reason) ? Array.IndexOf(Worst, problem.Reason) : Worst.Length;

    // An invalid spec harms no member. It has the condition SpecValid.
    private static IEnumerable<Assessment> From(params ClusterAction?[] actions) => actions
        .OfType<ClusterAction.Blocked>()
        .Where(blocked => blocked.BlockReason != BlockReason.InvalidSpec)
        .Select(blocked => Assessment.Problem(blocked.BlockReason.ToString(), blocked.Why));

    private static IEnumerable<Assessment> OfMembers(PlanContext context, Step step)
    {
        foreach (MemberContext member in context.Members)
        {
            if (member.Pod is { Problem: not PodProblem.None } pod)
            {
                yield return Assessment.Problem(
                    $"Pod{pod.Problem}", $"Pod {pod.Member} is not running: {pod.ProblemText}");
            }
        }

        // Members that sleep, or that the operator cannot ask, are not known to be down.
        bool lacksCertificates = context.Observed is { AreCertificatesReady: false, Members: null };
        if (StatusReport.SleepOf(context) is null && !step.IsLockedOut && !lacksCertificates)
        {
            foreach (MemberContext member in context.Ready.Where(IsSilent))
            {
                string state = member.Pod is null ? "has no pod." : "is unhealthy. Check its pod and its log.";
                yield return Assessment.Problem("MemberDown", $"{member.Name} {state}");
            }
        }

        if (context.IsReplacing)
        {
            yield return Assessment.Problem(
                "MemberReplacing", "A member has failed. Its replacement does not vote yet.");
        }
    }

    private static bool IsSilent(MemberContext member) =>
        !member.IsHealthy && member.Pod is not { Problem: not PodProblem.None };

    /// <summary>What the rules that only report would say if the plan reached them.</summary>
    private static IEnumerable<Assessment> OfLaterRules(PlanContext context)
    {
        bool isMeantToServe = context is { HasFormed: true, Desired: { IsDeleting: false, Problem: null } } &&
            StatusReport.SleepOf(context) is null;
        if (!isMeantToServe)
        {
            return From(
                TemplateRules.ReportFailure(context),
                context.Desired.StopsItself ? SourceRules.Report(context) : null);
        }

        return From(
            TemplateRules.ReportFailure(context),
            SourceRules.Report(context),
            PromotionRules.Report(context),
            AlarmRules.IsMakingRoom(context) ? null : AlarmRules.ReportFull(context),
            VersionRules.Refuse(context),
            UpgradeRules.TakeSnapshot(context),
            VolumeRules.AwaitGrowth(context));
    }
}
