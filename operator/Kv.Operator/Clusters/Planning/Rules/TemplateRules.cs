using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Changes the pod template of a member that is failing, for example because its container crashes or cannot
/// start. A member that fails with new settings goes back to the settings with which it last served. A member that
/// keeps failing with its old settings gets the new settings, which may be the cure. Neither change needs a quorum or a
/// rollout window. A member whose node is down, or that is merely starting, is left alone.</summary>
public static class TemplateRules
{
    /// <summary>Reports a change of the spec that has failed or is held back, and returns null if there is none. This
    /// rule comes late in the plan, so the earlier rules go on maintaining the cluster.</summary>
    public static ClusterAction.Blocked? ReportFailure(PlanContext context)
    {
        if (context.Rollout.Failure is not { } failed)
            return context.Rollout.Hold;
        string? fields = context.Members.Select(member => context.Rollout.WayBackOf(member)?.Changes)
            .FirstOrDefault(each => each is { Length: > 0 });
        string where = failed.Member.Length == 0 ? "in a check" : $"on {failed.Member}";
        string restart = $"kubectl kv restart {context.Desired.Arguments}";
        string retry = context.Rollout.NeedsPerson
            ? $"To try it again, run {restart}."
            : $"A Job checks it again later. To try the change again now, run {restart}.";
        return new ClusterAction.Blocked(
            BlockReason.RolloutStalled,
            $"The change of {fields ?? "the spec"} failed {where}: {failed.Error.TrimEnd('.')}. Each member keeps " +
            $"the settings with which it last served. Fix or revert the change. {retry}");
    }

    /// <summary>Whether the named member has old settings that differ from the settings in the spec, so that its next
    /// pod could be built from either.</summary>
    public static bool HasOtherTemplate(PlanContext context, string name) =>
        context.Members.Any(member => member.Name == name && context.Rollout.WayBackOf(member) is not null);

    /// <summary>Returns the cluster's record after the API server has refused to create the pod of a member for which
    /// <see cref="HasOtherTemplate"/> is true. If the refusal lasts, the record switches the member to its other
    /// settings: from the new to the old, or from the old to the new.</summary>
    /// <param name="wouldSpecCure">Whether the API server is known to accept the settings in the spec. The member then
    /// gives up its old settings at once. Any other refusal may be temporary, and must not make a change happen outside
    /// its rollout window right away.</param>
    public static ClusterRecord OnRefusal(PlanContext context, string name, string error, bool wouldSpecCure)
    {
        ClusterRecord record = context.Observed.Record;
        MemberContext member = context.Members.First(each => each.Name == name);
        TimeSpan? downFor = context.Now - (member.Record.SilentSince ?? member.Record.Since);
        bool hasRefusalLasted = downFor >= context.Desired.Times.FailingBeforeChange;
        bool hadNewSettings = context.Rollout.NextFor(name) is null;
        if (hadNewSettings)
        {
            return hasRefusalLasted
                ? record.Failing(name, context.Rollout.Fail(member, $"the API server refuses its pod: {error}"))
                : record;
        }

        bool dropsOldSettings = (wouldSpecCure || hasRefusalLasted) && !SealSupport.WithholdsSpec(context);
        return dropsOldSettings && context.Rollout.MayTry ? record.Rolling(name, context.Desired.Template) : record;
    }

    /// <summary>Deletes the member's pod if the member should get its other settings, the old or the new. Returns null
    /// if the pod stays.</summary>
    internal static ClusterAction? Change(PlanContext context, MemberContext member, ObservedPod pod)
    {
        if (pod.NodeDownSince is not null)
            return null;
        return member.IsUpdated ? TakeBack(context, member, pod) : GiveNewSettings(context, member, pod);
    }

    /// <summary>Updates the member's record: notes since when the member has been failing, and records its pod's
    /// template as the one to fall back to, once the member has been stable with it. If a rollout has given the member
    /// a template that the spec no longer asks for, the note of that template is dropped, so that the same change would
    /// have to begin again.</summary>
    internal static MemberRecord Refresh(PlanContext context, MemberContext member, MemberRecord record)
    {
        bool isFailing = IsFailing(context, member);
        record = record with { FailingSince = isFailing ? record.FailingSince ?? context.Now : null };
        if (member is not { IsHealthy: true, Pod: { IsTerminating: false, ReadySince: { } since } pod })
            return record;
        return record with
        {
            Served = ServedBy(context, member, pod.Template, readyFor: context.Now - since),
            RolledTo = record.RolledTo == context.Desired.Template ? record.RolledTo : "",
        };
    }

    /// <summary>Whether the member is down, or is an unhealthy voter although the cluster has a quorum. The result is
    /// false if the member's pod is missing, terminating, unschedulable or on a node that is down.</summary>
    private static bool IsFailing(PlanContext context, MemberContext member)
    {
        if (member.Pod is not { IsTerminating: false, NodeDownSince: null, Problem: not PodProblem.Unschedulable })
            return false;
        if (member.IsDown)
            return true;
        return member is { IsVoter: true, IsHealthy: false } && context.Quorum.Holds;
    }

    /// <summary>Returns the failed rollout to keep in the status. Returns null if there is none, if the spec no longer
    /// asks for the failed settings, or if all members have served with those settings after all. The failure becomes
    /// confirmed when the member on which it happened is healthy again with its old settings.</summary>
    internal static FailedRollout? FailureToKeep(PlanContext context) =>
        context.Observed.Record.FailedRollout is { } failed && failed.Template == context.Desired.Template &&
        context.Members.Any(member => member.Record.Served != failed.Template)
            ? failed with
            {
                IsConfirmed = failed.IsConfirmed ||
                    context.Members.Any(each => each.Name == failed.Member && each.IsHealthy && each.IsOutdated),
            }
            : null;

    /// <summary>Returns the hash of the template to record as the last with which the healthy member has worked. The
    /// member returns to that template if a later rollout fails.</summary>
    /// <param name="template">The template hash of the member's present pod.</param>
    /// <param name="readyFor">How long that pod has been ready.</param>
    private static string ServedBy(PlanContext context, MemberContext member, string template, TimeSpan readyFor)
    {
        string before = member.Record.Served;

        // A template whose lowered limit the member exceeds does not count as having worked, even if it was recorded so
        // before. The member's memory may fill only after the member has counted as stable.
        if (member.IsUpdated && LoweredLimits.ExceededBy(context, member) is { } exceeded)
            return before == template || before.Length == 0 ? exceeded.Earlier.Hash : before;

        // The template counts as having worked once the pod has been ready for long enough, or if another member has
        // worked with it. It also counts if the member has no earlier template to fall back on.
        bool isProven = before.Length == 0 || readyFor >= context.Desired.Times.StableBeforeNext ||
            context.Members.Any(other => other.Record.Served == template);
        return isProven ? template : before;
    }

    /// <summary>Deletes the pod of a member that has failed with the spec's new settings, and records the failure, so
    /// that the member's next pod gets the settings with which it last worked. Returns null if the member has not
    /// failed, or has no earlier settings to return to.</summary>
    private static ClusterAction.DeletePod? TakeBack(PlanContext context, MemberContext member, ObservedPod pod)
    {
        if (context.Rollout.WayBackOf(member) is not { } back || !HasFailed(context, member, pod, back))
            return null;
        string error = LoweredLimits.ExceededBy(context, member)?.Cause ??
            (pod.ProblemText.Length > 0 ? pod.ProblemText : "it did not become healthy");
        return Delete(pod, $"It goes back to its old settings, because with the new ones {error.TrimEnd('.')}.") with
        {
            Failure = context.Rollout.Fail(member, error),
        };
    }

    /// <summary>Deletes the pod of a member that is down with older settings than the spec's, so that its next pod gets
    /// settings that may cure it. If the member is already due for other settings than its pod has, that happens at
    /// once. Otherwise the member gets the spec's settings only after it has failed for long enough, and only if those
    /// settings may be tried now. Returns null if the pod stays.</summary>
    private static ClusterAction.DeletePod? GiveNewSettings(PlanContext context, MemberContext member, ObservedPod pod)
    {
        if (!member.IsDown || pod.IsAdvancing)
            return null;

        // These are the earlier settings that the member's next pod would get; null means that it would get the spec's.
        // BuildsAs is the hash that the same settings have with the present state of TLS.
        PodTemplate? own = context.Rollout.NextFor(member.Name);
        if (own is null || (pod.Template != own.Hash && pod.Template != own.BuildsAs))
            return Delete(pod, "The pod is not running, and its settings are outdated.");

        // A member whose old settings name an object that is gone may retry the new settings early. The usual delay
        // protects members that serve, and this member cannot serve with its old settings. There is no early retry
        // while an upgrade awaits the backup snapshot that must precede it: the new image is held back then, and each
        // new pod would only restart the timer after which that snapshot is taken at once.
        bool retriesEarly = pod.AwaitsDroppedObject && UpgradeRules.AwaitingSnapshot(context) is null &&
            context.Now - context.Rollout.Failure?.At >= context.Desired.Times.BetweenTriesWithoutWayBack;
        bool mayTry = context.Rollout.MayTry || retriesEarly;
        if (!mayTry || SealSupport.WithholdsSpec(context) || !IsStuck(context, member, pod, own))
            return null;
        string why = pod.AwaitsDroppedObject
            ? "Its old settings name something that no longer exists, so it gets the new ones."
            : "It keeps failing, so it gets the new settings.";
        return Delete(pod, why) with { RollsTo = context.Desired.Template };
    }

    private static ClusterAction.DeletePod Delete(ObservedPod pod, string why) =>
        new(pod.Member, pod.Uid, pod.Version, why);

    /// <summary>Whether a member has failed with the spec's new settings, so that it should get its earlier settings
    /// back. An unhealthy member has failed if its pod has ended, or if it has been failing for too long without
    /// progress. A healthy member has failed if its pod stays unready or its data exceeds a lowered limit, provided
    /// that the quorum allows stopping it.</summary>
    /// <param name="back">The earlier settings to which the member would return.</param>
    private static bool HasFailed(PlanContext context, MemberContext member, ObservedPod pod, PodTemplate back)
    {
        if (pod.Inspection is not null || IsCrowdedOut(pod, back))
            return false;
        if (member.IsHealthy)
        {
            // The kubelet turns to a sidecar only after it has started kv-node, and must have time for a second try.
            PlanTimeouts times = context.Desired.Times;
            bool lacksSidecar = pod.Sidecar == SidecarProblem.CannotStart &&
                context.Now - (pod.StartedAt ?? pod.CreatedAt) >= times.FailingBeforeChange;
            bool staysUnready = pod.ReadySince is null && context.Now - pod.CreatedAt >= times.RollDeadline;
            bool takesNoWrites = LoweredLimits.ExceededBy(context, member) is not null;
            return (lacksSidecar || staysUnready || takesNoWrites) && context.AllowsStopOf(member);
        }

        // A member that is making progress has not failed, however long it takes. With the old settings, its long start
        // or its repair would only begin again.
        return pod.IsFinished || (!pod.IsAdvancing && member.FailingFor >= PatienceWith(context, pod));
    }

    /// <summary>How long a member may fail with new settings before it gets its old ones back.</summary>
    private static TimeSpan PatienceWith(PlanContext context, ObservedPod pod)
    {
        (ClusterRecord record, PlanTimeouts times) = (context.Observed.Record, context.Desired.Times);

        // The member may depend on the sidecar, as it does on the proxy of a mesh.
        if (pod is { Problem: PodProblem.None or PodProblem.NotStarting, Sidecar: SidecarProblem.CannotStart })
            return times.FailingBeforeChange;

        // If a rollout has stopped the member, its old settings are known to work, so going back is a sure cure.
        // Otherwise the member gets more time during an outage, because a slow start may still finish.
        bool wasServing = record.MembersBeforeRoll.Length > 0;
        bool runsWithoutError = pod is { AwaitsStart: false, Problem: PodProblem.None };
        if (runsWithoutError)
            return wasServing || context.Quorum.Holds ? times.RollDeadline : times.LearnerDeadline;

        bool othersNeedItsVote = !context.Quorum.Holds && context.Members.Count >= 3;
        if (othersNeedItsVote)
            return PatienceInOutage(context, pod, wasServing);

        // In the usual case, a pod that exits has met an error and gets little time. Any other pod may only be waiting
        // for an image pull, a mount or a free node, and gets the rollout's whole deadline.
        return Exits(pod) ? times.FailingBeforeChange : times.RollDeadline;
    }

    /// <summary>How long a member may fail with new settings before it gets its old ones back, while the cluster has no
    /// quorum and needs that member's vote. The time is short, because the outage lasts meanwhile. It is shortest if
    /// the pod cannot run at all, and if the old settings are known to work.</summary>
    /// <param name="wasServing">Whether a rolling update has stopped the member, which shows that the member worked
    /// with its old settings until then.</param>
    private static TimeSpan PatienceInOutage(PlanContext context, ObservedPod pod, bool wasServing)
    {
        TimeSpan brief = context.Desired.Times.FailingBeforeChange;
        bool cannotRun = Exits(pod) || pod.Problem == PodProblem.Unschedulable;
        if (cannotRun)
            return wasServing ? TimeSpan.Zero : brief;
        if (wasServing)
            return brief;

        // Each attempt gets more time than the attempt before, so that a slow image pull or mount cannot defeat every
        // attempt.
        int attempt = 1 + (context.Observed.Record.FailedRollout?.Attempts ?? 0);
        return brief * 2 * attempt;
    }

    /// <summary>Whether the member fails with its old settings so persistently that the new settings are worth a
    /// try.</summary>
    /// <param name="own">The pod template with the member's old settings.</param>
    private static bool IsStuck(PlanContext context, MemberContext member, ObservedPod pod, PodTemplate own)
    {
        PlanTimeouts times = context.Desired.Times;

        // The old settings name an image, a Secret or a ConfigMap that is missing, and that the spec no longer names.
        if (pod.AwaitsDroppedObject)
            return true;
        if (pod.IsFinished || IsCrowdedOut(pod, own))
            return false;
        if (member.Record.Phase == MemberPhase.Joining && !member.IsVoter && pod.Problem != PodProblem.None)
            return true;
        if (Exits(pod))
            return member.FailingFor >= times.FailingBeforeChange;
        return member.FailingFor >= (pod.AwaitsStart ? times.SilentBeforeRestart : times.RollDeadline);
    }

    /// <summary>Whether the pod cannot be scheduled, and the old template would place it in the same way, as during a
    /// node drain. Changing the template would not help such a pod.</summary>
    private static bool IsCrowdedOut(ObservedPod pod, PodTemplate old) =>
        pod.Problem == PodProblem.Unschedulable && !old.HasOtherPlacement;

    /// <summary>Whether the pod has met an error, as opposed to waiting for a node, a volume or its data.</summary>
    private static bool Exits(ObservedPod pod) => pod.Problem
        is PodProblem.Crashing or PodProblem.OutOfMemory or PodProblem.InitFailing or PodProblem.ImageMissing;
}
