using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Computes the condition MembersUpdated, which names the members that do not run the spec's settings yet, and
/// the safeguard that holds their rollout back.</summary>
internal static class RolloutProgress
{
    /// <summary>Computes the condition MembersUpdated. If it is false, its message names the members that do not run
    /// the spec's settings yet, and what the rolling update waits for.</summary>
    public static Assessment Of(PlanContext context)
    {
        // While an upgrade waits for its backup, the desired pod still has the old image, so no pod looks outdated. All
        // members count as outdated in that case.
        bool awaitsSnapshot = UpgradeRules.AwaitingSnapshot(context) is not null;
        string[] outdated =
        [
            .. context.Members
                .Where(member => member.IsOutdated || awaitsSnapshot || IsOnItsWay(context, member))
                .Select(member => member.Name),
        ];
        if (outdated.Length == 0)
            return Assessment.True("AllUpdated", "");

        string text = $"These members still have outdated settings: {string.Join(", ", outdated)}.";
        return Assessment.False("Outdated", HoldOf(context) is { } hold ? $"{text} The rollout waits {hold}." : text);
    }

    /// <summary>Whether a member is in the middle of a rolling update: it last worked with other settings, and does not
    /// have a healthy pod with the new settings yet. A member of a hibernated cluster does not count.</summary>
    private static bool IsOnItsWay(PlanContext context, MemberContext member)
    {
        if (member is { IsUpdated: true, IsHealthy: true } || StatusReport.HibernationPhaseOf(context) is not null)
            return false;

        // Served and Template are hashes of pod settings: those with which the member last worked, and the desired
        // ones.
        return member.Record.Served.Length > 0 && member.Record.Served != context.Desired.Template;
    }

    /// <summary>Says what holds back the rolling update of the members, in words that complete the sentence "The
    /// rollout waits" in the status. Returns null if nothing holds it back.</summary>
    private static string? HoldOf(PlanContext context)
    {
        if (context.Desired.IsPaused)
            return "until spec.paused is false";

        // A seal bans all writes while the cluster hands over to a standby cluster at another site.
        if (context.Desired.Seal is not null)
            return "until the switchover's seal is lifted";
        if (context.Rollout.IsStopped)
            return "because the new settings fail or are refused; see status.problems";
        if (context.IsRolloutDeferred)
            return $"for the rollout window at {context.Desired.NextWindow:u}";

        // Only an outdated member whose pod is not terminating counts here, because a member that the rollout itself
        // has restarted is expected to be down for a while.
        MemberContext? down = context.Ready.FirstOrDefault(
            member => member is { IsHealthy: false, IsOutdated: true, Pod.IsTerminating: false });
        if (down is not null)
            return $"for {down.Name} to be healthy";
        return UpgradeRules.AwaitingSnapshot(context) is null ? null : "for the snapshot before the upgrade";
    }
}
