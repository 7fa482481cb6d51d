namespace Kv.Operator.Planning.Rules;

/// <summary>Changes the template of a member that does not serve. One that fails with new settings goes back to those
/// with which it last served. One that keeps failing with those gets the new ones, which may be the cure. Neither needs
/// a quorum or a rollout window. A member whose node is down, or that is merely starting, is left alone.</summary>
public static class TemplateRules
{
    /// <summary>Names the change that failed. The earlier rules go on maintaining the cluster.</summary>
    public static ClusterAction.Blocked? ReportFailure(PlanContext context)
    {
        if (context.Rollout.Failure is not { } failed)
            return null;
        string? fields = context.Members.Select(member => context.Rollout.WayBackOf(member)?.Changes)
            .FirstOrDefault(each => each is { Length: > 0 });
        string where = failed.Member.Length == 0 ? "in a check" : $"on {failed.Member}";
        string retry = context.Rollout.NeedsPerson
            ? "To try it again, run kubectl kv restart."
            : "A Job checks it again later, or run kubectl kv restart.";
        return new ClusterAction.Blocked(
            Obstacle.RolloutStalled,
            $"The change of {fields ?? "the spec"} failed {where}: {failed.Error.TrimEnd('.')}. Each member keeps " +
            $"the settings with which it last served. Fix or revert the change. {retry}");
    }

    /// <summary>The record after the API server has refused a member's pod. If that lasts, the other template is
    /// tried. A quota refuses briefly after each deletion.</summary>
    public static ClusterRecord OnRefusal(PlanContext context, string name, string error)
    {
        ClusterRecord record = context.Observed.Record;
        MemberContext? member = context.Members.FirstOrDefault(each => each.Name == name);
        TimeSpan? down = context.Now - (member?.Record.SilentSince ?? member?.Record.Since);
        if (!(down >= context.Desired.Times.FailingBeforeChange) || context.Rollout.WayBackOf(member!) is null)
            return record;
        if (context.Rollout.NextFor(name) is null)
            return record.Failing(name, context.Rollout.Fail(member!, $"the API server refuses its pod: {error}"));
        return context.Rollout.MayTry ? record.Rolling(name, context.Desired.Template) : record;
    }

    internal static ClusterAction? Change(PlanContext context, MemberContext member, ObservedPod pod)
    {
        if (pod.NodeDownSince is not null)
            return null;
        ClusterAction.DeletePod Delete(string why) => new(member.Name, pod.Uid, pod.Version, why);
        if (member.IsUpdated)
        {
            string error = pod.ProblemText.Length > 0 ? pod.ProblemText : "it did not become healthy";
            return context.Rollout.WayBackOf(member) is { } back && HasFailed(context, member, back)
                ? Delete($"It goes back to its old settings, because with the new ones {error.TrimEnd('.')}.") with
                {
                    Failure = context.Rollout.Fail(member, error),
                }
                : null;
        }

        if (!member.IsIdle || pod.IsAdvancing)
            return null;
        if (context.Rollout.NextFor(member.Name) is not { } own ||
            (pod.Template != own.Hash && pod.Template != own.BuildsAs))
        {
            return Delete("The pod is not running, and its settings are outdated.");
        }

        return context.Rollout.MayTry && IsStuck(context, member, own)
            ? Delete("It keeps failing, so it gets the new settings.") with { RollsTo = context.Desired.Template }
            : null;
    }

    /// <summary>Records a template once the member has been stable with it. The record of a rollout that the spec no
    /// longer asks for is dropped, so that the same change must begin again.</summary>
    internal static MemberRecord Refresh(PlanContext context, MemberContext member, MemberRecord record)
    {
        bool isFailing =
            member.Pod is { IsTerminating: false, NodeDownSince: null, Trouble: not PodProblem.Unschedulable } &&
            (member.IsIdle || (member is { IsVoter: true, IsHealthy: false } && context.Quorum.Holds));
        record = record with { FailingSince = isFailing ? record.FailingSince ?? context.Now : null };
        if (member is not { IsHealthy: true, Pod: { IsTerminating: false, ReadySince: { } since } pod })
            return record;
        bool isProven = record.Served.Length == 0 || context.Now - since >= context.Desired.Times.StableBeforeNext ||
            context.Members.Any(other => other.Record.Served == pod.Template);
        return record with
        {
            Served = isProven ? pod.Template : record.Served,
            RolledTo = record.RolledTo == context.Desired.Template ? record.RolledTo : "",
        };
    }

    /// <summary>A failure ends with the change, or when the template has worked after all.</summary>
    internal static FailedRollout? FailureToKeep(PlanContext context) =>
        context.Observed.Record.FailedRollout is { } failed && failed.Template == context.Desired.Template &&
        context.Members.Any(member => member.Record.Served != failed.Template)
            ? failed with
            {
                IsConfirmed = failed.IsConfirmed ||
                    context.Members.Any(each => each.Name == failed.Member && each.IsHealthy && each.IsOutdated),
            }
            : null;

    private static bool HasFailed(PlanContext context, MemberContext member, PodTemplate back)
    {
        (ObservedPod pod, PlanTimeouts times) = (member.Pod!, context.Desired.Times);
        if (pod.Inspection is not null || IsCrowdedOut(pod, back))
            return false;
        if (member.IsHealthy)
        {
            return pod.ReadySince is null && context.Now - pod.CreatedAt >= times.RollDeadline &&
                context.Quorum.AllowsStopOf(isHealthy: true);
        }

        // With the old settings, a long start or a repair would only begin again.
        return pod.IsFinished || (!pod.IsAdvancing && member.FailingFor >= PatienceWith(context, pod));
    }

    private static TimeSpan PatienceWith(PlanContext context, ObservedPod pod)
    {
        (ClusterRecord record, PlanTimeouts times) = (context.Observed.Record, context.Desired.Times);

        // If a rollout has stopped the member, its old settings are known to work. Otherwise a slow start may finish.
        bool wasServing = record.MembersBeforeRoll.Length > 0;
        if (pod is { AwaitsStart: false, Trouble: PodProblem.None })
            return wasServing || context.Quorum.Holds ? times.RollDeadline : times.LearnerDeadline;
        if (context.Quorum.Holds || context.Members.Count < 3)
            return Exits(pod) ? times.FailingBeforeChange : times.RollDeadline;

        // The others wait for this member's vote.
        if (Exits(pod) || pod.Trouble == PodProblem.Unschedulable)
            return wasServing ? TimeSpan.Zero : times.FailingBeforeChange;

        // A slow pull or mount must not defeat every attempt.
        return times.FailingBeforeChange * (wasServing ? 1 : 2 * (1 + (record.FailedRollout?.Attempts ?? 0)));
    }

    private static bool IsStuck(PlanContext context, MemberContext member, PodTemplate own)
    {
        (ObservedPod pod, PlanTimeouts times) = (member.Pod!, context.Desired.Times);
        if (pod.IsFinished || IsCrowdedOut(pod, own))
            return false;
        if (member.Record.Phase == MemberPhase.Joining && !member.IsVoter && pod.Trouble != PodProblem.None)
            return true;
        return member.FailingFor >=
            (Exits(pod) ? times.FailingBeforeChange : pod.AwaitsStart ? times.SilentBeforeRestart : times.RollDeadline);
    }

    /// <summary>Whether the pod would lack a node with either template, as during a drain.</summary>
    private static bool IsCrowdedOut(ObservedPod pod, PodTemplate old) =>
        pod.Trouble == PodProblem.Unschedulable && !old.HasOtherPlacement;

    /// <summary>Whether the pod has met an error, as opposed to waiting for a node, a volume or its data.</summary>
    private static bool Exits(ObservedPod pod) => pod.Trouble
        is PodProblem.Crashing or PodProblem.OutOfMemory or PodProblem.InitFailing or PodProblem.ImageMissing;
}
