using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Decides which template a member's next pod gets: the one with which it last served, unless a rollout has
/// given it the desired one and that has not failed.</summary>
public sealed class Rollout(PlanContext context)
{
    private const int BackoffStepsMax = 4;

    /// <summary>The failure that holds the rollout of the desired template; null if there is none.</summary>
    public FailedRollout? Failure =>
        context.Observed.Record.FailedRollout is { At: not null } failed && failed.Template == Desired ? failed : null;

    /// <summary>What keeps the desired template from all members, although none has failed with it.</summary>
    public ClusterAction.Blocked? Hold => TooSmallQuota ?? Refusal;

    /// <summary>Whether the members keep their settings until something changes.</summary>
    public bool IsStopped => Failure is not null || Hold is not null;

    /// <summary>Whether the rolling update may restart the next member. A refused pod is tried again now and then.
    /// </summary>
    public bool MayRestart
    {
        get
        {
            bool wasJustRefused = Refusal is not null &&
                context.Now - context.Observed.RefusedRollout?.At < context.Desired.Times.BetweenRefusals;
            return MayTry && !NeedsPerson && !wasJustRefused && TooSmallQuota is null;
        }
    }

    /// <summary>The quota that all members are getting, or the smallest one that they are left with.</summary>
    public long QuotaBytes => (IsStopped ? Served.Min(each => (long?)each.QuotaBytes) : null) ??
        context.Desired.QuotaBytes;

    /// <summary>The templates with which the members have last served, the newest last.</summary>
    public IEnumerable<PodTemplate> Served =>
        context.Observed.Templates.Where(each => context.Members.Any(member => member.Record.Served == each.Hash));

    /// <summary>The newest template with which a member has served; null if none is known.</summary>
    public PodTemplate? Proven => Served.LastOrDefault(each => !each.IsTooOld);

    /// <summary>Whether the member that failed has been removed. The fault may have been its own, so the check alone
    /// decides. That uncertainty is not worth an outage if the member's old settings have worked since.</summary>
    public bool IsMemberGone => Failure is { Member: [_, ..] name } && context.Observed.Record.Find(name) is null &&
        (context.Desired.Replicas > 2 || !Failure.IsConfirmed || Proven?.Hash == Desired);

    /// <summary>The delay grows with each attempt, unless there is no quorum to lose.</summary>
    public DateTimeOffset? RetryAt =>
        IsMemberGone ? context.Now : Failure?.At + (context.Desired.Times.BetweenRollouts *
        Math.Pow(4, context.Quorum.Holds ? Math.Clamp((Failure?.Attempts ?? 0) - 1, 0, BackoffStepsMax) : 0));

    /// <summary>Whether a member that is down may be given the desired template.</summary>
    public bool MayTry => Failure is null || (context.Now >= RetryAt && !context.Observed.AwaitsCheck);

    /// <summary>Whether another attempt would be an outage, with nothing to show that it can succeed.</summary>
    public bool NeedsPerson => Failure is { ShowsInCheck: false } && context.Quorum.Voters <= 2 && !IsMemberGone;

    /// <summary>Whether the next new member tries the desired template. The member on which it failed may have been
    /// tied to other nodes by its volume. That is now deleted, and the member serves until it is replaced.</summary>
    public bool TriesNewVolume => context.Members.Any(member => member.Name == Failure?.Member &&
        member is { IsHealthy: true, Volume.IsTerminating: true } && WayBackOf(member) is { HasOtherPlacement: true });

    private string Desired => context.Desired.Template;

    private ClusterAction.Blocked? TooSmallQuota =>
        context.Members.FirstOrDefault(member => LoweredLimits.QuotaExceededBy(context, member) is not null) is { } full
            ? new ClusterAction.Blocked(
                BlockReason.RolloutStalled,
                $"The database of {full.Name} is larger than the new quota, so the members keep their settings. " +
                "Raise spec.storage.quota. Or delete keys, compact and defragment.")
            : null;

    private ClusterAction.Blocked? Refusal =>
        context.Observed.RefusedRollout is { } refused && refused.Restart.RollsTo == Desired &&
        context.Ready.Any(member => member.IsOutdated)
            ? new ClusterAction.Blocked(
                BlockReason.NotAllowed,
                $"The rollout waits, because a trial of the new pod of {refused.Restart.Member} fails. {refused.Error}")
            : null;

    /// <summary>The template for the next pod of this name; null for the desired one.</summary>
    public PodTemplate? NextFor(string name)
    {
        if (context.Members.FirstOrDefault(each => each.Name == name) is { } member)
            return member.Record.RolledTo == Desired && Failure is null ? null : WayBackOf(member);

        // The first member of a restored cluster. The spec may have been changed to give it a place.
        return IsStopped || context.IsRolloutDeferred ? Proven : null;
    }

    /// <summary>The hash that the next pod of this name gets.</summary>
    public string HashFor(string name) => NextFor(name)?.BuildsAs ?? Desired;

    /// <summary>The template with which the member last served; null if that is the desired one, or unknown. It gets
    /// the newest proven one instead if it is new, or if its own would admit what another member already refuses.
    /// </summary>
    public PodTemplate? WayBackOf(MemberContext member)
    {
        PodTemplate? proven = Proven;
        PodTemplate? back = context.Observed.Templates.FirstOrDefault(
            each => each.Hash == member.Record.Served && !each.IsTooOld && each.Access == proven?.Access) ?? proven;
        return back?.BuildsAs == Desired ? null : back;
    }

    /// <summary>Members that fail together count as one attempt.</summary>
    public FailedRollout Fail(MemberContext member, string error) => Failure ?? new(Desired, member.Name, error)
    {
        At = context.Now,
        Attempts = 1 + (context.Observed.Record.FailedRollout?.Attempts ?? 0),

        // Before a repeated attempt, the check has had its chance.
        ShowsInCheck = member.Pod?.Problem == PodProblem.ImageMissing && context.Observed.Record.FailedRollout is null,
    };
}
