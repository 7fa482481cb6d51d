using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Decides whether a KvRestore is valid for the cluster's current state. The restore controller runs these
/// checks while it prepares the restore, and the planner runs them again before it stops a member.</summary>
public static class RestoreChecks
{
    public const string IsSealed = "The cluster is sealed, and a restore would let it accept writes again.";

    /// <summary>How long a plan can be confirmed.</summary>
    public static readonly TimeSpan PlanLife = TimeSpan.FromMinutes(30);

    /// <summary>Why the restore must never begin; null if it still may.</summary>
    public static string? WhyVoid(PlanContext context, ObservedRestore restore)
    {
        ClusterRecord record = context.Observed.Record;
        RecoveryRecord recovery = restore.Recovery;
        if (record.ClusterId != restore.ClusterId || context.NextRecoveryNumber != recovery.Number)
            return "The cluster has been restored or replaced in the meantime.";
        if (context.Desired.Seal is not null)
            return IsSealed;

        if (recovery.Source == RecoverySource.Standby && WhyPromotionVoid(context, restore) is { } why)
            return why;

        // An expiry far in the future means that the clock was set back.
        if (restore.ExpiresAt - context.Now is { } left && (left <= TimeSpan.Zero || left > 2 * PlanLife))
            return "The plan was not confirmed and begun in time.";
        if (restore.QuorumLostSince is { } lost && (context.Quorum.Holds || record.QuorumLostSince != lost))
            return "The cluster has had a quorum again in the meantime.";
        long? room = recovery.NewRevision - context.Observed.Answers.Max(each => (long?)each.Revision);
        if (recovery.NewRevision > 0 && room < RevisionFloor.StopMargin && !restore.MayGoBack)
            return "The cluster's revision has caught up with the one with which the restored cluster would begin.";
        if (recovery.Source != RecoverySource.Survivor)
            return null;
        return ProblemOfSurvivor(context, recovery.Member) ??
            (restore.WantsBestSurvivor && MoreRecentThan(context, recovery.Member) is { } better
                ? $"{better} has come back, and has a more recent log than {recovery.Member}."
                : null);
    }

    /// <summary>What the restore must wait for; null if the members may be stopped now.</summary>
    public static string? Awaited(PlanContext context, RecoverySource source, bool needsQuorumLoss)
    {
        if (context.Observed.Record.Recovery is not null &&
            (source == RecoverySource.Survivor || !IsReplaceable(context)))
        {
            return "the recovery in progress to end";
        }

        if (!needsQuorumLoss || !context.HasFormed)
            return context.Quorum.Holds ? AwaitedForWayBack(context) : null;

        // Members that the operator cannot reach may still be serving clients.
        MemberContext[] voters = [.. context.Members.Where(member => member.Record.Phase != MemberPhase.Joining)];
        int ready = voters.Count(member => member.Pod is { IsTerminating: false, ReadySince: not null });
        if (new Quorum(voters.Length, ready).Holds)
        {
            return $"proof that the quorum is lost: {ready} of {voters.Length} pods are ready. Check that the " +
                "operator can reach the members";
        }

        return context.HasLostQuorum ? null : "the loss of quorum to last, because it may be a passing one";
    }

    /// <summary>Whether another restore may replace the recovery in progress. This must be possible when that recovery
    /// cannot be withdrawn and may never finish.</summary>
    public static bool IsReplaceable(PlanContext context) => context.Observed.Record.Recovery?.Step switch
    {
        RecoveryStep.Forcing or RecoveryStep.Restarting => !context.Quorum.Holds,
        RecoveryStep.Fencing or RecoveryStep.Seeding => !context.HasFormed,
        _ => false,
    };

    /// <summary>The voters that still have their data, the most recent log first. As in an election, that log has every
    /// acknowledged write that any of them holds. Members that do not answer come last.</summary>
    public static MemberContext[] Survivors(PlanContext context)
    {
        IEnumerable<MemberContext> fit = context.Members.Where(member =>
            member is { HasData: true, Record.Phase: not MemberPhase.Joining } and not { Pod.HasDamagedFiles: true });
        return [.. fit.OrderByDescending(member => RecencyOf(context, member))];
    }

    /// <summary>The best survivor, if its log is known to be more recent than this member's.</summary>
    public static string? MoreRecentThan(PlanContext context, string name) =>
        Survivors(context) is [var best, ..] all &&
        Array.Find(all, member => member.Name == name) is { Answer: not null } named &&
        RecencyOf(context, best)!.Value.CompareTo(RecencyOf(context, named)!.Value) > 0
            ? best.Name
            : null;

    public static string? ProblemOfSurvivor(PlanContext context, string name)
    {
        string[] fit = [.. Survivors(context).Select(member => member.Name)];
        if (fit.Contains(name))
            return null;
        string choice = fit.Length > 0 ? $"Choose {string.Join(" or ", fit)} instead." : WhyNoSurvivor(context);
        string why = context.Members.FirstOrDefault(member => member.Name == name) switch
        {
            null => "is not a member",
            { HasData: false } => "has lost its volume or never had data",
            { Pod.HasDamagedFiles: true } => "has damaged files, which only kubectl kv accept can keep",
            _ => "never became a voter",
        };
        return $"{name} cannot be the survivor: it {why}. {choice}";
    }

    /// <summary>Damaged data is still data, and may be the only copy. So it is never said to be gone.</summary>
    public static string WhyNoSurvivor(PlanContext context) =>
        context.Members.Any(member => member is { HasData: true, Pod.HasDamagedFiles: true })
            ? "Each voter with data has damaged files. Restore a backup, or without one run kubectl kv accept."
            : "No voter still has its data, so recover from a snapshot or the archive.";

    /// <summary>The volume with the restored data; null if it is gone.</summary>
    public static ObservedVolume? VolumeOf(PlanContext context, RecoveryRecord recovery) =>
        context.Observed.Volumes.FirstOrDefault(volume => volume.Member == recovery.Member &&
            volume is { IsOurs: true, IsTerminating: false, IsLost: false, Origin: VolumeOrigin.Here });

    private static string? WhyPromotionVoid(PlanContext context, ObservedRestore promotion)
    {
        // If the status is lost before a switchover is done, only the claim shows that it must not begin again.
        ObservedVolume? volume = VolumeOf(context, promotion.Recovery);
        if (volume is { IsStandby: false })
            return "The standby has been promoted already.";
        bool isCommitted = promotion.ExpiresAt is null;
        return !isCommitted && volume is not null && volume != StandbyRules.VolumeOf(context)
            ? "The standby has moved to another volume in the meantime."
            : null;
    }

    /// <summary>Running members are stopped only if they could start again after a failed restore. Returns what must
    /// happen first; null if nothing.</summary>
    private static string? AwaitedForWayBack(PlanContext context)
    {
        if (context.OnDeletedVolume is { } doomed)
            return $"{doomed.Name} to be replaced, because its deleted volume would go with its pod";
        MemberContext[] updated = [.. context.Members.Where(member => member.IsUpdated)];
        return context.Ready.Any(member => member.IsOutdated) && !updated.Any(member => member.IsHealthy) &&
            (updated.Length > 0 || !context.IsRolloutDeferred) && !context.Rollout.IsStopped
                ? "a member to run with the changed spec, which the restored cluster gets"
                : null;
    }

    // Images of earlier releases report only their commit index.
    private static (ulong Term, ulong Index)? RecencyOf(PlanContext context, MemberContext member) =>
        member.Answer is not { } answer ? null
        : context.Observed.Answers.All(each => each.LastEntry is not null) ? answer.LastEntry
        : (0, answer.RaftIndex);
}
