using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Finds the limits that the spec lowers below what the data needs. A member starts and serves reads with such
/// a limit, but takes no writes. A limit that the spec keeps or raises never counts, because that change may be the
/// cure for a store that is already full.</summary>
internal static class LoweredLimits
{
    /// <summary>Null if the member's data fits the desired settings, or if that is not known yet.</summary>
    public static ExceededLimit? ExceededBy(PlanContext context, MemberContext member)
    {
        // After a revert, a member that never got the withdrawn settings must not be sent "back" to them.
        if (member.Record.RolledTo != context.Desired.Template)
            return null;
        return QuotaExceededBy(context, member) ?? MemoryExceededBy(context, member);
    }

    /// <summary>The size of the database shows this before any member has tried the quota. One write on such a member
    /// would raise an alarm that stops the writes of all members.</summary>
    public static ExceededLimit? QuotaExceededBy(PlanContext context, MemberContext member)
    {
        long quota = context.Desired.QuotaBytes;
        if (member.Answer is not { } answer || answer.StoreBytes < quota)
            return null;
        return context.Rollout.Served.LastOrDefault(template => template.QuotaBytes > quota) is { } earlier
            ? new ExceededLimit("its database is larger than the new quota", earlier)
            : null;
    }

    private static ExceededLimit? MemoryExceededBy(PlanContext context, MemberContext member)
    {
        if (member is not { IsUpdated: true, Answer.IsMemoryFull: true })
            return null;
        return context.Rollout.Served.LastOrDefault(template => template.HasMoreMemory) is { } earlier
            ? new ExceededLimit("it rejects writes, because its data does not fit the lower memory limit", earlier)
            : null;
    }
}

/// <param name="Cause">What is wrong with the member, as a clause.</param>
/// <param name="Earlier">The newest template that has served with a higher limit.</param>
internal sealed record ExceededLimit(string Cause, PodTemplate Earlier);
