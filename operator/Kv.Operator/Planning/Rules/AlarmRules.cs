namespace Kv.Operator.Planning.Rules;

/// <summary>Handles CORRUPT and NOSPACE alarms.</summary>
public static class AlarmRules
{
    /// <summary>A database below this fraction of its quota counts as having free space again.</summary>
    private const double RoomFrom = 0.9;

    /// <summary>Replaces a corrupt member immediately, because any of its responses may be wrong.</summary>
    public static ClusterAction? ReplaceCorrupt(PlanContext scene)
    {
        foreach (ObservedAlarm alarm in scene.Observed.Alarms.Where(alarm => alarm.Kind == AlarmKind.Corrupt))
        {
            MemberEntry? entry = scene.Observed.Members!.FirstOrDefault(entry => entry.Id == alarm.MemberId);
            if (entry is null)
                return new ClusterAction.Disarm(alarm.MemberId, alarm.Kind, "The corrupt member has been removed.");

            MemberContext? member = scene.Members.FirstOrDefault(member => member.Entry == entry);
            if (member is null || member.Record.Phase == MemberPhase.Replacing)
                continue; // unmanaged, or already being replaced

            return scene.Quorum.AllowsRemovalOf(isHealthy: false)
                ? new ClusterAction.EnterPhase(
                    member.Name, MemberPhase.Replacing, "Its data differs from the other members' data.")
                { Cause = ReplacementCause.BadData }
                : new ClusterAction.Blocked(
                    Obstacle.Corrupt,
                    $"{member.Name} has a CORRUPT alarm, but cannot be replaced without losing quorum. " +
                    "Repair the other members, or recover the cluster from a snapshot.");
        }

        return null;
    }

    /// <summary>Compacts, defragments one member at a time (leader last), and disarms the alarm once all have free
    /// space. If that is not enough, later rules still run, so that a larger quota or volume can be applied.</summary>
    public static ClusterAction? ReclaimSpace(PlanContext scene)
    {
        if (!scene.HasAlarm(AlarmKind.NoSpace))
            return null;
        if (scene.IsAdopting && scene.Others.Any())
            return null; // the original owner may still need the history

        bool isRoomy =
            scene.Observed.Members!.All(entry => scene.AnswerOf(entry) is { } answer && HasRoom(scene, answer));
        if (isRoomy && scene.Ready.Any(member => member.IsOutdated))
            return null; // some members may not run with the new quota yet
        if (isRoomy)
        {
            ObservedAlarm alarm = scene.Observed.Alarms.First(alarm => alarm.Kind == AlarmKind.NoSpace);
            return new ClusterAction.Disarm(alarm.MemberId, alarm.Kind, "All databases are below the quota again.");
        }

        DateTimeOffset? compacted = scene.Observed.Record.CompactedAt;
        if (compacted is null || scene.Now - compacted >= scene.Desired.Times.BetweenSpaceRecoveries)
            return Compact(scene);

        MemberContext? next = scene.Voters
            .Where(member => member.IsHealthy && !(member.Record.DefragmentedAt >= compacted))
            .Where(member => IsWorthDefragmenting(scene, member))
            .OrderBy(member => member.IsLeader).ThenBy(member => member.Record.Serial)
            .FirstOrDefault();
        if (next is not null && scene.Quorum.AllowsStopOf(isHealthy: true)) // it cannot serve while defragmenting
            return new ClusterAction.Defragment(next.Name, "The database has reached its quota.");

        // Deleted and overwritten keys take up space until the next compaction.
        return HasNewHistory(scene) && scene.Now - compacted >= scene.Desired.Times.AfterDeletions
            ? Compact(scene)
            : null;
    }

    /// <summary>Reports a NOSPACE alarm that the operator could not clear, or a member whose memory is full.</summary>
    public static ClusterAction? ReportFull(PlanContext scene)
    {
        if (!scene.HasAlarm(AlarmKind.NoSpace))
            return ReportFullMemory(scene);
        string text = scene.IsAdopting && scene.Others.Any()
            ? "The original etcd members are still in the cluster, so the operator does not free space. " +
                "Compact, defragment and disarm the alarm with etcdctl."
            : scene.Observed.CompactionFailure is { } failure
                ? $"Compaction failed and will be retried: {failure.Why}"
                : Advice(scene);
        return new ClusterAction.Blocked(Obstacle.StoreFull, "The database has reached its quota. " + text);
    }

    private static ClusterAction.Blocked? ReportFullMemory(PlanContext scene) =>
        scene.Members.FirstOrDefault(member => member.Answer is { IsMemoryFull: true }) is { } full
            ? new ClusterAction.Blocked(
                Obstacle.StoreFull,
                $"{full.Name} rejects writes because its memory is nearly full. Delete keys and compact, or raise " +
                "spec.resources.limits.memory.")
            : null;

    private static string Advice(PlanContext scene)
    {
        const string Remedies = "Delete keys, or raise spec.storage.quota and, if necessary, spec.storage.size.";
        PlanTimeouts times = scene.Desired.Times;
        if (HasNewHistory(scene))
        {
            return "Keys have changed since the last compaction, so the operator compacts again within " +
                $"{(int)times.AfterDeletions.TotalSeconds} seconds.";
        }

        DateTimeOffset? postponed = scene.Voters.Select(member => member.Record.DefragmentedAt)
            .Where(last => last < scene.Observed.Record.CompactedAt).Max() + times.BetweenSpaceRecoveries;
        return postponed > scene.Now
            ? $"Compaction did not free enough space, so the next defragmentation waits until {postponed:u}. {Remedies}"
            : $"Compaction did not free enough space. {Remedies}";
    }

    private static ClusterAction.Compact? Compact(PlanContext scene)
    {
        bool hasJustFailed = scene.Observed.CompactionFailure is { } failure &&
            scene.Now - failure.At < scene.Desired.Times.BetweenCompactions;
        return hasJustFailed
            ? null
            : new ClusterAction.Compact("The database has reached its quota.") { Revision = RevisionOf(scene) };
    }

    private static long RevisionOf(PlanContext scene) => scene.Observed.Answers.Max(answer => answer.Revision);

    private static bool HasNewHistory(PlanContext scene) => RevisionOf(scene) > scene.Observed.Record.CompactedRevision;

    /// <summary>Expiring leases delete keys all the time. Each defragmentation rewrites the whole file, so it is
    /// repeated early only if it would make enough room.</summary>
    private static bool IsWorthDefragmenting(PlanContext scene, MemberContext member) =>
        member.Answer!.StoreInUseBytes < scene.Desired.QuotaBytes * RoomFrom ||
        !(scene.Now - member.Record.DefragmentedAt < scene.Desired.Times.BetweenSpaceRecoveries);

    private static bool HasRoom(PlanContext scene, ObservedMemberStatus answer) =>
        answer.StoreBytes < scene.Desired.QuotaBytes * RoomFrom;
}
