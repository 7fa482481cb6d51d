using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Decides which template a member's next pod gets. A member keeps the template with which it last served,
/// unless a rollout has given it the desired template and that template has not failed.</summary>
public sealed class Rollout(PlanContext context)
{
    private const int BackoffStepsMax = 4;

    /// <summary>The recorded failure that stops the rollout of the desired pod template. It is null if the template has
    /// not failed, or if another attempt is in progress.</summary>
    public FailedRollout? Failure =>
        context.Observed.Record.FailedRollout is { At: not null } failed && failed.Template == Desired ? failed : null;

    /// <summary>The problem that keeps the desired pod template from the members before any member has failed with it:
    /// the new database quota is too small, or the API server has refused a dry run of the new pod. It is null if there
    /// is no such problem.</summary>
    public ClusterAction.Blocked? Hold => TooSmallQuota ?? Refusal;

    /// <summary>Whether the API server has refused the new pod of the rolling update.</summary>
    public bool IsRefused => Refusal is not null;

    /// <summary>Whether the rollout has failed or is held back, so that the members keep their present
    /// settings.</summary>
    public bool IsStopped => Failure is not null || Hold is not null;

    /// <summary>Whether the rolling update may restart the next member. After the API server has refused a dry run of
    /// the new pod, the update pauses for a while and then tries again.</summary>
    public bool MayRestart
    {
        get
        {
            bool wasJustRefused = Refusal is not null &&
                context.Now - context.Observed.RefusedRollout?.At < context.Desired.Times.BetweenRefusals;
            return MayTry && !NeedsPerson && !wasJustRefused && TooSmallQuota is null;
        }
    }

    /// <summary>The database quota to plan with. It is the desired quota, unless the rollout has stopped. In that case
    /// it is the smallest quota among the pod templates with which the members last served clients.</summary>
    public long QuotaBytes => (IsStopped ? Served.Min(each => (long?)each.QuotaBytes) : null) ??
        context.Desired.QuotaBytes;

    /// <summary>The pod templates with which the members were last healthy and took writes, the newest last. The
    /// members can return to these templates if a rollout fails.</summary>
    public IEnumerable<PodTemplate> Served =>
        context.Observed.Templates.Where(each => context.Members.Any(member => member.Record.Served == each.Hash));

    /// <summary>The newest pod template with which a member was healthy and took writes; null if none is known, or if
    /// all such templates have an image that is too old to read the members' data.</summary>
    public PodTemplate? Proven => Served.LastOrDefault(each => !each.IsTooOld);

    /// <summary>Whether the member on which the rollout failed has been removed. The problem may have been that
    /// member's own, so the rollout is tried again as soon as a Job has checked the new settings. In a cluster of one
    /// or two members, such an attempt causes an outage. For such a small cluster the result is therefore false if the
    /// member had recovered with its old settings, and the new settings have not proved to work since.</summary>
    public bool IsMemberGone
    {
        get
        {
            if (Failure is not { Member: [_, ..] name } failure)
                return false;
            if (context.Observed.Record.Find(name) is not null)
                return false;
            bool survivesAttempt = context.Desired.Replicas > 2;
            return survivesAttempt || !failure.IsConfirmed || Proven?.Hash == Desired;
        }
    }

    /// <summary>When the failed rollout may be tried again, or null if it has not failed. The delay grows fourfold with
    /// each attempt, up to a limit. It does not grow while the cluster has no quorum, because an attempt then has no
    /// quorum to endanger.</summary>
    public DateTimeOffset? RetryAt
    {
        get
        {
            if (IsMemberGone)
                return context.Now;
            if (Failure is not { } failure)
                return null;
            int backoffSteps = context.Quorum.Holds ? Math.Clamp(failure.Attempts - 1, 0, BackoffStepsMax) : 0;
            return failure.At + (context.Desired.Times.BetweenRollouts * Math.Pow(4, backoffSteps));
        }
    }

    /// <summary>Whether a member may be given the desired pod template. That is so if the template has not failed, or
    /// if its retry is due and no longer waits for the Job that checks the settings.</summary>
    public bool MayTry => Failure is null || (context.Now >= RetryAt && !context.Observed.AwaitsCheck);

    /// <summary>Whether only a person may retry the failed rollout. With one or two voters, each attempt causes an
    /// outage, and the Job that checks the settings cannot detect this failure, so nothing shows that an attempt would
    /// succeed.</summary>
    public bool NeedsPerson => Failure is { ShowsInCheck: false } && context.Quorum.Voters <= 2 && !IsMemberGone;

    /// <summary>Whether the next new member gets the desired pod template although that template has failed. That is
    /// worth trying if the template changes where pods may run, and the member on which it failed may have been tied to
    /// other nodes by its volume. The result is true once that volume is being deleted, while the member still serves
    /// until it is replaced.</summary>
    public bool TriesNewVolume => context.Members.Any(member => member.Name == Failure?.Member &&
        member is { IsHealthy: true, Volume.IsTerminating: true } && WayBackOf(member) is { HasOtherPlacement: true });

    private string Desired => context.Desired.Template;

    /// <summary>The problem to report if the spec lowers the quota to the size of a member's database or below; null if
    /// it does not.</summary>
    private ClusterAction.Blocked? TooSmallQuota =>
        context.Members.FirstOrDefault(member => LoweredLimits.QuotaExceededBy(context, member) is not null) is { } full
            ? new ClusterAction.Blocked(
                BlockReason.RolloutStalled,
                $"The database of {full.Name} is larger than the new quota, so the members keep their settings. " +
                "Raise spec.storage.quota. Or delete keys, compact and defragment.")
            : null;

    /// <summary>The problem to report if the API server has refused the dry run of a pod with the desired settings,
    /// while some member still needs those settings; otherwise null.</summary>
    private ClusterAction.Blocked? Refusal =>
        context.Observed.RefusedRollout is { } refused && refused.Restart.RollsTo == Desired &&
        context.Ready.Any(member => member.IsOutdated)
            ? new ClusterAction.Blocked(
                BlockReason.NotAllowed,
                $"The rollout waits, because a trial of the new pod of {refused.Restart.Member} fails. " +
                WithCure(refused.Error))
            : null;

    /// <summary>Returns the earlier template from which the next pod of the named member is built. Null means that the
    /// pod gets the desired template, which follows from the present spec. A member gets the desired template once a
    /// rollout has assigned it (RolledTo) and it has not failed, or if the member has no other template to return to.
    /// </summary>
    public PodTemplate? NextFor(string name)
    {
        if (context.Members.FirstOrDefault(each => each.Name == name) is { } member)
            return member.Record.RolledTo == Desired && Failure is null ? null : WayBackOf(member);

        // A name that is not in the record belongs to the first member of a restored cluster. That member gets the
        // desired template unless the rollout is stopped or deferred, because the user may have changed the spec so
        // that the pod can be scheduled.
        return IsStopped || context.IsRolloutDeferred ? Proven : null;
    }

    /// <summary>Returns the template hash that the next pod of the named member gets.</summary>
    public string HashFor(string name) => NextFor(name)?.BuildsAs ?? Desired;

    /// <summary>Returns the template to which the member falls back if the desired template fails. That is normally the
    /// template with which the member last served. It is <see cref="Proven"/> instead if the member is new, or if its
    /// own template has an image that is too old for the data, or would accept tokens or certificates that another
    /// member already refuses. Returns null if no such template is known, or if it builds the same pod as the desired
    /// template.</summary>
    public PodTemplate? WayBackOf(MemberContext member)
    {
        PodTemplate? proven = Proven;
        PodTemplate? back = context.Observed.Templates.FirstOrDefault(
            each => each.Hash == member.Record.Served && !each.IsTooOld && each.Access == proven?.Access) ?? proven;
        return back?.BuildsAs == Desired ? null : back;
    }

    /// <summary>Returns the record of a rollout that has failed on the given member. If a failure is already recorded,
    /// that record is returned, so that members that fail together count as one attempt.</summary>
    public FailedRollout Fail(MemberContext member, string error) => Failure ?? new(Desired, member.Name, error)
    {
        At = context.Now,
        Attempts = 1 + (context.Observed.Record.FailedRollout?.Attempts ?? 0),

        // The Job that checks the settings can detect a missing image. But a repeated attempt has already passed that
        // check, so its failure counts as a failure that the check cannot detect.
        ShowsInCheck = member.Pod?.Problem == PodProblem.ImageMissing && context.Observed.Record.FailedRollout is null,
    };

    /// <summary>Returns the API server's refusal of a pod, followed by the cure if a policy is the cause.</summary>
    private string WithCure(string error)
    {
        if (!RefusedAction.QuotesPolicy(error))
            return error;

        // While an upgrade waits for its snapshot, the desired template still has the old image.
        string? image = context.Observed.Templates.FirstOrDefault(each => each.Hash == Desired)?.Image;
        string cure = context.Desired.Upgrade is { } upgrade && upgrade.From == image
            ? $"The new pod gets the version {upgrade.To} only after the snapshot before the upgrade. If the policy " +
                "refuses that version too, change the policy."
            : RefusedAction.CureForPod;
        return $"{error.TrimEnd('.')}. {cure}";
    }
}
