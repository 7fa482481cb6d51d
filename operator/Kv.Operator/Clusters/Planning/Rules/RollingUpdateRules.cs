using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Performs a rolling update, one member at a time. The leader goes last, after transferring leadership to an
/// updated member. The first member is a canary: the update continues only once it is healthy.</summary>
public static class RollingUpdateRules
{
    /// <summary>Blocks the plan if the member list has changed since the last restart of a rolling update, and returns
    /// null otherwise. A rolling update never changes the membership, so such a change was made outside the operator,
    /// or by a bug in the new version.</summary>
    public static ClusterAction? CompareMembers(PlanContext context)
    {
        // The saved text is the hash of the pod template that is being rolled out, followed by the member IDs.
        string before = context.Observed.Record.MembersBeforeRoll;
        if (before.Length == 0 || before == ClusterRecord.FormatRoll(context.Desired.Template, context.MembersNow()))
            return null;

        string[] then = before.Split(' ')[1..];
        string[] now = context.MembersNow().Split(' ');
        string added = string.Join(", ", now.Except(then));
        string removed = string.Join(", ", then.Except(now));
        return new ClusterAction.Blocked(
            BlockReason.MembersChanged,
            "The member list was changed outside the operator during a rolling update (added: " +
            $"{(added.Length == 0 ? "none" : added)}; removed: {(removed.Length == 0 ? "none" : removed)}). " +
            "To continue, undo that change, or change the pod settings in the spec again.");
    }

    /// <summary>Whether the member list that was saved for a rolling update can be discarded, because the update is
    /// complete or the spec now asks for other settings.</summary>
    internal static bool IsRollOver(PlanContext context)
    {
        // The saved text is the hash of the pod template that is being rolled out, followed by the member IDs.
        string before = context.Observed.Record.MembersBeforeRoll;
        bool isForOtherTemplate = !before.StartsWith(context.Desired.Template + " ", StringComparison.Ordinal);
        bool isDone = context.Observed.Members is not null &&
            context.Ready.All(member => member is { IsUpdated: true, IsHealthy: true }) &&
            before == ClusterRecord.FormatRoll(context.Desired.Template, context.MembersNow());
        return before.Length > 0 && (isForOtherTemplate || isDone);
    }

    /// <summary>Restarts the next member whose settings are outdated, once the members that were updated before are
    /// stable. Returns null if no member is outdated, if the update waits for its rollout window, or if the new
    /// settings have failed or are held back.</summary>
    /// <remarks>All members are healthy here, because the rules for repairs come earlier in the plan.</remarks>
    public static ClusterAction? Roll(PlanContext context)
    {
        MemberContext[] outdated = [.. context.Ready.Where(member => member.IsOutdated)];
        if (outdated is [] || context.IsRolloutDeferred || !context.Rollout.MayRestart)
            return null;
        if (!context.DoViewsAgree)
            return context.Wait("all voters to agree on the member list");
        IEnumerable<MemberContext> rolled = context.Ready.Where(member => !member.IsOutdated);
        if (rolled.FirstOrDefault(member => !IsStable(context, member)) is { } unstable)
            return AwaitStability(context, unstable);

        // A member on which these settings have failed before goes first, and otherwise the leader goes last.
        MemberContext next = outdated
            .OrderBy(member => member.Name != context.Rollout.Failure?.Member)
            .ThenBy(member => member.IsLeader)
            .ThenByDescending(member => member.Record.Serial)
            .First();
        return Restart(context, next, "Its settings are outdated.", rollsTo: context.Desired.Template);
    }

    /// <summary>Restarts a healthy member, after transferring its leadership if it leads. The result is a wait or a
    /// block instead if the member has a damaged file, or if the quorum checks do not allow stopping it.</summary>
    /// <param name="rollsTo">The hash of the pod template that the member gets; empty if the restart is not part of a
    /// rolling update.</param>
    internal static ClusterAction Restart(PlanContext context, MemberContext member, string why, string rollsTo = "")
    {
        // A member with a damaged file is not restarted. If the file was deleted, the running process may hold the only
        // copy of it.
        if (member.Answer?.DamagedFile is { } file)
            return context.Wait($"{member.Name} to be replaced, because its {file} is damaged (delete its PVC)");
        if (!context.AllowsStopOf(member))
        {
            return new ClusterAction.Blocked(
                BlockReason.QuorumAtRisk,
                $"{member.Name} cannot be restarted without losing quorum. Repair the unhealthy members first.");
        }

        return RemovalRules.MoveLeaderFrom(context, member, "The current leader is about to be restarted.")
            ?? new ClusterAction.RestartPod(member.Name, member.Pod!.Uid, member.Pod.Version, why)
            {
                RollsTo = rollsTo,
                MembersNow = context.MembersNow(),
            };
    }

    /// <summary>Whether a member with the new settings has done well enough for the rolling update to restart the next
    /// member. Its pod must have been ready for a while, and its data must fit any quota or memory limit that the
    /// update lowers.</summary>
    private static bool IsStable(PlanContext context, MemberContext member) =>
        member.Pod is { IsTerminating: false, ReadySince: { } since } &&
        context.Now - since >= context.Desired.Times.StableBeforeNext &&
        LoweredLimits.ExceededBy(context, member) is null;

    /// <summary>Holds a rolling update back while an updated member is not stable yet. The result is normally a wait.
    /// The update is reported as stalled instead if the member's data exceeds a lowered quota or memory limit, or if
    /// its pod has not become ready by the deadline.</summary>
    private static ClusterAction AwaitStability(PlanContext context, MemberContext member)
    {
        if (LoweredLimits.ExceededBy(context, member) is { } exceeded)
        {
            return new ClusterAction.Blocked(
                BlockReason.RolloutStalled,
                $"The new settings fail on {member.Name}: {exceeded.Cause}. Fix or revert the change to the spec.");
        }

        bool isStalled = member.Pod is { IsTerminating: false, ReadySince: null } pod &&
            context.Now - pod.CreatedAt >= context.Desired.Times.RollDeadline;
        return isStalled
            ? new ClusterAction.Blocked(
                BlockReason.RolloutStalled,
                $"{member.Name} did not become ready with the new settings{member.ProblemSuffix}. " +
                "Fix or revert the change to the spec.")
            : context.Wait($"{member.Name} to stay ready with the new settings{member.ProblemSuffix}");
    }
}
