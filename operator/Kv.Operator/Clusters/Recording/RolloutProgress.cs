using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Says in the condition MembersUpdated who lacks the spec's settings, and which safeguard holds them back.
/// </summary>
internal static class RolloutProgress
{
    public static Assessment Of(PlanContext context)
    {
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

    /// <summary>Whether it last served with other settings, and is still without a working pod that has the new ones.
    /// </summary>
    private static bool IsOnItsWay(PlanContext context, MemberContext member)
    {
        if (member is { IsUpdated: true, IsHealthy: true } || StatusReport.SleepOf(context) is not null)
            return false;
        return member.Record.Served.Length > 0 && member.Record.Served != context.Desired.Template;
    }

    private static string? HoldOf(PlanContext context)
    {
        if (context.Desired.IsPaused)
            return "until spec.paused is false";
        if (context.Desired.Seal is not null)
            return "until the switchover's seal is lifted";
        if (context.Rollout.IsStopped)
            return "because the new settings fail or are refused; see status.problems";
        if (context.IsRolloutDeferred)
            return $"for the rollout window at {context.Desired.NextWindow:u}";

        // A member that the rollout itself has restarted is no hold.
        MemberContext? down = context.Ready.FirstOrDefault(
            member => member is { IsHealthy: false, IsOutdated: true, Pod.IsTerminating: false });
        if (down is not null)
            return $"for {down.Name} to be healthy";
        return UpgradeRules.AwaitingSnapshot(context) is null ? null : "for the snapshot before the upgrade";
    }
}
