using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Handles CORRUPT and NOSPACE alarms.</summary>
public static class AlarmRules
{
    private const double RoomFraction = ClusterAction.Compact.RoomFraction;

    /// <summary>The member ID that a CORRUPT alarm carries if the members' data differs, but no majority shows which
    /// member is wrong.</summary>
    private const ulong UnknownMember = 0;

    /// <summary>Starts to replace a member with a CORRUPT alarm at once, because any response of that member may be
    /// wrong. The alarm is disarmed after the member has been removed. Returns null if no alarm needs an
    /// action.</summary>
    public static ClusterAction? ReplaceCorrupt(PlanContext context)
    {
        if (context.HasAlarm(UnknownMember, AlarmKind.Corrupt))
            return AwaitPerson(context);
        foreach (ObservedAlarm alarm in context.Observed.Alarms.Where(alarm => alarm.Kind == AlarmKind.Corrupt))
        {
            MemberEntry? entry = context.Observed.Members!.FirstOrDefault(entry => entry.Id == alarm.MemberId);
            if (entry is null)
                return new ClusterAction.Disarm(alarm.MemberId, alarm.Kind, "The corrupt member has been removed.");

            MemberContext? member = context.Members.FirstOrDefault(member => member.Entry == entry);

            // Skip a member that the operator does not manage, or that is already being replaced.
            if (member is null || member.Record.Phase == MemberPhase.Replacing)
                continue;

            return context.Quorum.AllowsRemovalOf(isHealthy: false)
                ? new ClusterAction.EnterPhase(
                    member.Name, MemberPhase.Replacing, "Its data differs from the other members' data.")
                { Cause = ReplacementCause.Outvoted }
                : new ClusterAction.Blocked(
                    BlockReason.Corrupt,
                    $"{member.Name} has a CORRUPT alarm, but cannot be replaced without losing quorum. " +
                    "Repair the other members, or recover the cluster from a snapshot.");
        }

        return null;
    }

    /// <summary>Handles a NOSPACE alarm. The rule compacts as far as needed, defragments one member at a time (the
    /// leader last), and disarms the alarm once all members have free space. If that frees too little, the rule returns
    /// null, so that later rules can apply a larger quota or volume. It also returns null if there is no such alarm, or
    /// if no step can be taken now.</summary>
    public static ClusterAction? ReclaimSpace(PlanContext context)
    {
        if (!context.HasAlarm(AlarmKind.NoSpace))
            return null;

        // The operator does not compact while original etcd members remain, because the owner of the adopted cluster
        // may still need the history of the keys.
        if (context.IsAdopting && context.Others.Any())
            return null;

        bool allHaveRoom = HaveAllRoom(context);

        // The alarm stays until the rolling update is done, because some members may not run with the new quota yet.
        if (allHaveRoom && !context.Rollout.IsStopped && context.Ready.Any(member => member.IsOutdated))
            return null;
        if (allHaveRoom)
        {
            ObservedAlarm alarm = context.Observed.Alarms.First(alarm => alarm.Kind == AlarmKind.NoSpace);
            return new ClusterAction.Disarm(alarm.MemberId, alarm.Kind, "All databases are below the quota again.");
        }

        DateTimeOffset? compactedAt = context.Observed.Record.CompactedAt;
        if (compactedAt is null || context.Now - compactedAt >= context.Desired.Times.BetweenSpaceRecoveries)
            return Compact(context);

        // Choose the next member that has not been defragmented since the last compaction. Members without free space
        // go first: a large database takes several calls, and members that already have room must not use up the time
        // until the next compaction.
        MemberContext? next = context.Voters
            .Where(member => member.IsHealthy && !(member.Record.DefragmentedAt >= compactedAt))
            .Where(member => IsWorthDefragmenting(context, member))
            .OrderBy(member => HasRoom(context, member.Answer!))
            .ThenBy(member => member.IsLeader).ThenBy(member => member.Record.Serial)
            .FirstOrDefault();

        // A member cannot serve while it defragments, so the quorum checks must allow stopping the member.
        if (next is not null && context.AllowsStopOf(next))
            return new ClusterAction.Defragment(next.Name, "The database has reached its quota.");

        // Compact again soon if keys have changed, because deleted and overwritten keys take up space until the next
        // compaction.
        return HasNewHistory(context) && context.Now - compactedAt >= context.Desired.Times.AfterDeletions
            ? Compact(context)
            : null;
    }

    /// <summary>Whether the operator is at work to clear a NOSPACE alarm, so that no person is needed. That is so if a
    /// compaction, a defragmentation or the disarming is due, or if a rolling update is giving the members a quota that
    /// is large enough. The result is also true while a brief loss of the quorum leaves the question open. It is false
    /// if there is no such alarm, or if the plan is paused or blocked.</summary>
    /// <param name="reason">The reason of the rule that has won this pass.</param>
    /// <param name="action">The action of that rule.</param>
    public static bool IsMakingRoom(PlanContext context, ProgressReason reason, ClusterAction action)
    {
        if (!context.HasAlarm(AlarmKind.NoSpace) || context.Desired.IsPaused || action is ClusterAction.Blocked)
            return false;
        if (!context.Quorum.Holds)
            return !context.HasLostQuorum;

        // A wait for anything but the rolling update, such as for a member that cannot join, holds that update up.
        bool isUpdateUnderWay = reason == ProgressReason.Rolling || !action.IsPassive;
        return ReclaimSpace(context) is not null || (HaveAllRoom(context) && isUpdateUnderWay);
    }

    /// <summary>Blocks the plan with advice for the user if writes fail because of a NOSPACE alarm that the operator
    /// could not clear, or because a member's memory is full. Returns null if neither is the case.</summary>
    public static ClusterAction? ReportFull(PlanContext context)
    {
        if (!context.HasAlarm(AlarmKind.NoSpace))
            return ReportFullMemory(context);
        return new ClusterAction.Blocked(
            BlockReason.StoreFull, "The database has reached its quota. " + ExplainFullDatabase(context));
    }

    /// <summary>Returns the part of a status message that explains why the operator has not cleared a NOSPACE alarm,
    /// and what happens next or what the user can do.</summary>
    private static string ExplainFullDatabase(PlanContext context)
    {
        if (context.IsAdopting && context.Others.Any())
        {
            return "The original etcd members are still in the cluster, so the operator does not free space. " +
                "Compact, defragment and disarm the alarm with etcdctl.";
        }

        return context.Observed.CompactionFailure is { } failure
            ? $"Compaction failed and will be retried: {failure.Why}"
            : AdviseOnFullDatabase(context);
    }

    /// <summary>Handles a CORRUPT alarm for which no majority shows which member is wrong. Any member may have the last
    /// good copy, so the operator removes no member, keeps the alarm, and asks a person to decide. Once that person has
    /// removed a member from the member list, the operator replaces the member.</summary>
    private static ClusterAction AwaitPerson(PlanContext context)
    {
        if (context.Ready.FirstOrDefault(member => member.Entry is null) is { } removed)
        {
            return new ClusterAction.EnterPhase(
                removed.Name, MemberPhase.Replacing, "It was removed while the members' data differed.")
            { Cause = ReplacementCause.Outvoted };
        }

        string NameOf(ulong id) => context.Members.FirstOrDefault(member => member.Entry?.Id == id)?.Name ?? $"{id:x}";
        string? hashes = context.Members.OrderBy(member => !member.IsLeader)
            .Select(member => member.Answer?.Hashes?.Describe(NameOf)).FirstOrDefault(each => each is not null);
        return new ClusterAction.Blocked(
            BlockReason.Corrupt,
            "The members' data differed, and no majority showed which is right. " +
            (hashes is null ? "'etcdctl endpoint hashkv --cluster' shows the hashes. " : $"Hashes {hashes}. ") +
            "If they still differ, compare the keys, and remove the wrong member with 'etcdctl member remove'. " +
            "Then run 'etcdctl alarm disarm'. Or recover the cluster with a KvRestore.");
    }

    /// <summary>Blocks the plan with advice for the user if a member rejects writes because its memory is nearly full.
    /// Returns null if no member does.</summary>
    private static ClusterAction.Blocked? ReportFullMemory(PlanContext context) =>
        context.Members.FirstOrDefault(member => member.Answer is { IsMemoryFull: true }) is { } full
            ? new ClusterAction.Blocked(
                BlockReason.StoreFull,
                $"{full.Name} rejects writes because its memory is nearly full. Raise " +
                "spec.resources.limits.memory, or delete keys and compact.")
            : null;

    /// <summary>Returns the sentences for the status that say why a NOSPACE alarm is still set although no compaction
    /// has failed. They name what the operator waits for, or how the user can make room.</summary>
    private static string AdviseOnFullDatabase(PlanContext context)
    {
        const string Remedies = "Delete keys, or raise spec.storage.quota and, if necessary, spec.storage.size.";
        PlanTimeouts times = context.Desired.Times;
        if (context.Desired.IsPaused)
            return "The operator makes no room while spec.paused is true.";
        if (context.Voters.FirstOrDefault(member => member.Answer is null) is { } silent)
            return $"The alarm stays until {silent.Name} answers again, or is replaced.";
        if (!context.Quorum.Holds)
            return "The operator can compact and defragment only when the cluster has a quorum.";
        if (ReclaimSpace(context) is not null)
            return "The operator frees space as soon as the other problems in status.problems allow it.";
        if (HaveAllRoom(context))
            return "The new quota is large enough, but the alarm stays until all members have their new settings.";
        if (HasNewHistory(context))
        {
            return "Keys have changed since the last compaction, so the operator compacts again within " +
                $"{(int)times.AfterDeletions.TotalSeconds} seconds.";
        }

        // A member that was last defragmented before the latest compaction has space to gain, but the operator pauses
        // between two defragmentations of a member. This is the time at which the last such pause ends.
        DateTimeOffset? postponed = context.Voters.Select(member => member.Record.DefragmentedAt)
            .Where(last => last < context.Observed.Record.CompactedAt).Max() + times.BetweenSpaceRecoveries;
        return postponed > context.Now
            ? $"Compaction cannot free enough space, so the next defragmentation waits until {postponed:u}, or " +
                $"until it would make room. {Remedies}"
            : $"Compaction cannot free enough space. {Remedies}";
    }

    /// <summary>Compacts the oldest key history, to make room in a full database. Returns null if a compaction has
    /// failed only a moment ago, so that other rules can run before the next attempt.</summary>
    private static ClusterAction.Compact? Compact(PlanContext context)
    {
        bool hasJustFailed = context.Observed.CompactionFailure is { } failure &&
            context.Now - failure.At < context.Desired.Times.BetweenCompactions;
        return hasJustFailed
            ? null
            : new ClusterAction.Compact("The database has reached its quota.")
            {
                Revision = RevisionOf(context),
                QuotaBytes = context.Rollout.QuotaBytes,
            };
    }

    private static long RevisionOf(PlanContext context) => context.Observed.Answers.Max(answer => answer.Revision);

    /// <summary>Whether keys have changed since the operator's last compaction, so that another one could free
    /// space.</summary>
    private static bool HasNewHistory(PlanContext context) =>
        RevisionOf(context) > context.Observed.Record.CompactedRevision;

    /// <summary>Whether the member should be defragmented after a NOSPACE alarm. Expiring leases delete keys all the
    /// time, so there is always some space to gain. But each defragmentation rewrites the whole file, so a recent
    /// defragmentation is repeated only if that would make enough room.</summary>
    private static bool IsWorthDefragmenting(PlanContext context, MemberContext member)
    {
        bool wouldMakeRoom = member.Answer!.StoreInUseBytes < context.Rollout.QuotaBytes * RoomFraction;
        bool wasJustDefragmented =
            context.Now - member.Record.DefragmentedAt < context.Desired.Times.BetweenSpaceRecoveries;
        return wouldMakeRoom || !wasJustDefragmented;
    }

    private static bool HaveAllRoom(PlanContext context) =>
        context.Observed.Members!.All(entry => context.AnswerOf(entry) is { } answer && HasRoom(context, answer));

    /// <summary>Whether the member's database file is far enough below the quota for a NOSPACE alarm to be
    /// disarmed.</summary>
    private static bool HasRoom(PlanContext context, ObservedMemberStatus answer) =>
        answer.StoreBytes < context.Rollout.QuotaBytes * RoomFraction;
}
