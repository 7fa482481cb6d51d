using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Finds the limits (the database quota and the memory limit) that the spec lowers below what a member's
/// stored keys need. A member starts and serves reads with such a limit, but takes no writes. A limit that the spec
/// keeps or raises never counts, because that change may be the cure for a store that is already full.</summary>
internal static class LoweredLimits
{
    /// <summary>Returns the lowered quota or memory limit that the member's data exceeds. Returns null if the data fits
    /// the desired settings, if that is not known yet, or if no rollout has given those settings to the
    /// member.</summary>
    public static ExceededLimit? ExceededBy(PlanContext context, MemberContext member)
    {
        // Only a member that a rollout has given the desired settings can fail with them. Otherwise, after the user
        // reverts a change, a member that never got the withdrawn settings could be sent "back" to them.
        if (member.Record.RolledTo != context.Desired.Template)
            return null;
        return QuotaExceededBy(context, member) ?? MemoryExceededBy(context, member);
    }

    /// <summary>Returns the exceeded limit if the spec lowers the quota to the size of the member's database or below,
    /// and null otherwise. The size shows the problem before any member runs with the new quota. That matters, because
    /// one write on such a member would raise an alarm that stops the writes of all members.</summary>
    public static ExceededLimit? QuotaExceededBy(PlanContext context, MemberContext member)
    {
        long quota = context.Desired.QuotaBytes;
        if (member.Answer is not { } answer || answer.StoreBytes < quota)
            return null;

        // The quota counts as lowered only if members have worked with settings that have a larger quota.
        return context.Rollout.Served.LastOrDefault(template => template.QuotaBytes > quota) is { } earlier
            ? new ExceededLimit("its database is larger than the new quota", earlier)
            : null;
    }

    /// <summary>Returns the exceeded limit if the member runs with the spec's settings, rejects writes for lack of
    /// memory, and earlier settings with a higher memory limit have worked. Returns null otherwise.</summary>
    private static ExceededLimit? MemoryExceededBy(PlanContext context, MemberContext member)
    {
        if (member is not { IsUpdated: true, Answer.IsMemoryFull: true })
            return null;
        return context.Rollout.Served.LastOrDefault(template => template.HasMoreMemory) is { } earlier
            ? new ExceededLimit("it rejects writes, because its data does not fit the lower memory limit", earlier)
            : null;
    }
}

/// <summary>A quota or memory limit that the spec has lowered below what a member's data needs.</summary>
/// <param name="Cause">The member's problem, worded as a clause that a status message can include.</param>
/// <param name="Earlier">The newest pod template that has a higher limit, and with which a member has served.</param>
internal sealed record ExceededLimit(string Cause, PodTemplate Earlier);
