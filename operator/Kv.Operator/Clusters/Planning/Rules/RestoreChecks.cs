using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Decides whether a KvRestore is valid for the cluster's current state. The restore controller runs these
/// checks while it prepares the restore, and the planner runs them again before it stops a member.</summary>
public static class RestoreChecks
{
    public const string IsSealed = "The cluster is sealed, and a restore would let it accept writes again.";

    /// <summary>How long the user has to confirm a KvRestore's plan, which states what the restore would keep and
    /// lose.</summary>
    public static readonly TimeSpan PlanLife = TimeSpan.FromMinutes(30);

    /// <summary>Checks whether the plan of a KvRestore, which told the user what the restore would keep and lose, still
    /// fits the cluster. Returns the reason why the restore must never begin, as a message for the user, or null if the
    /// restore is still valid.</summary>
    public static string? WhyVoid(PlanContext context, ObservedRestore restore)
    {
        ClusterRecord record = context.Observed.Record;
        RecoveryRecord recovery = restore.Recovery;
        if (record.ClusterId != restore.ClusterId || context.NextRecoveryNumber != recovery.Number)
            return "The cluster has been restored or replaced in the meantime.";

        // A seal bans all writes, so that a cluster at another site can take over. Restored data would have no seal.
        if (context.Desired.Seal is not null)
            return IsSealed;

        if (recovery.Source == RecoverySource.Standby && WhyPromotionVoid(context, restore) is { } why)
            return why;

        // A plan is void once it has expired. It is also void if its expiry is far in the future, because that means
        // that the clock was set back.
        if (restore.ExpiresAt - context.Now is { } left && (left <= TimeSpan.Zero || left > 2 * PlanLife))
            return "The plan expired before it was confirmed and the restore could begin.";
        if (restore.QuorumLostSince is { } lost && (context.Quorum.Holds || record.QuorumLostSince != lost))
            return "The cluster has had a quorum again in the meantime.";

        // The restored cluster must begin at a higher revision (NewRevision) than clients have seen, with a margin for
        // the writes until the members stop. MayGoBack means that the user has accepted a lower revision.
        long? revisionGap = recovery.NewRevision - context.Observed.Answers.Max(each => (long?)each.Revision);
        if (recovery.NewRevision > 0 && revisionGap < RevisionFloor.StopMargin && !restore.MayGoBack)
        {
            return "The cluster's revision has caught up with the planned first revision of the restored cluster, " +
                "so clients could see revisions go back.";
        }

        if (restore.WantsBestSurvivor && recovery.Source == RecoverySource.Archive)
        {
            return Survivors(context).FirstOrDefault(each => each.Answer?.Revision > restore.Revision) is { } ahead
                ? $"{ahead.Name} has come back, and has later writes than the archive."
                : null;
        }

        // The remaining checks apply only once a surviving member has been chosen to supply the data.
        if (recovery is not { Source: RecoverySource.Survivor, Member.Length: > 0 })
            return null;
        if (ProblemOfSurvivor(context, recovery.Member) is { } problem)
            return problem;
        return restore.WantsBestSurvivor && MoreRecentThan(context, recovery.Member) is { } better
            ? $"{better} has come back, and has a more recent log than {recovery.Member}."
            : null;
    }

    /// <summary>Returns what the restore must wait for, as a phrase for a status message. Returns null if the members
    /// may be stopped now.</summary>
    /// <param name="source">Where the restore takes its data from.</param>
    /// <param name="needsQuorumLoss">Whether the restore may begin only if the cluster has lost its quorum.</param>
    public static string? Awaited(PlanContext context, RecoverySource source, bool needsQuorumLoss)
    {
        if (context.Observed.Record.Recovery is not null &&
            (source == RecoverySource.Survivor || !IsReplaceable(context)))
        {
            return "the recovery in progress to end";
        }

        if (!needsQuorumLoss || !context.HasFormed)
            return context.Quorum.Holds ? AwaitedForWayBack(context) : null;

        // The quorum does not count as lost while a majority of the pods is ready, because members that the operator
        // cannot reach may still be serving clients.
        MemberContext[] voters = [.. context.Members.Where(member => member.Record.Phase != MemberPhase.Joining)];
        int ready = voters.Count(member => member.Pod is { IsTerminating: false, ReadySince: not null });
        if (new Quorum(voters.Length, ready).Holds)
        {
            return $"proof that the quorum is lost: {ready} of {voters.Length} pods are ready. Check that the " +
                "operator can reach the members";
        }

        return context.HasLostQuorum ? null : "the loss of quorum to last, because the members may still recover";
    }

    /// <summary>Whether another restore may replace the restore that is in progress. This must be possible when the
    /// restore in progress cannot be withdrawn and may never finish. That is so while a surviving member is being made
    /// the only member and has no quorum yet (Forcing, Restarting), and in the first steps (Fencing, Seeding) if there
    /// is no old cluster to return to.</summary>
    public static bool IsReplaceable(PlanContext context) => context.Observed.Record.Recovery?.Step switch
    {
        RecoveryStep.Forcing or RecoveryStep.Restarting => !context.Quorum.Holds,
        RecoveryStep.Fencing or RecoveryStep.Seeding => !context.HasFormed,
        _ => false,
    };

    /// <summary>Returns the voters that still have undamaged data, ordered with the most recent log first. As in a Raft
    /// election, the most recent log has every acknowledged write that any of those voters holds. Members that do not
    /// answer come last.</summary>
    public static MemberContext[] Survivors(PlanContext context)
    {
        IEnumerable<MemberContext> fit = context.Members.Where(member =>
            member is { HasData: true, Record.Phase: not MemberPhase.Joining } and not { Pod.HasDamagedFiles: true });
        return [.. fit.OrderByDescending(member => RecencyOf(context, member))];
    }

    /// <summary>Returns the name of the surviving voter with the most recent log, if that log is more recent than the
    /// log of the named member. Returns null if it is not, or if the named member is no voter with undamaged data or
    /// does not answer.</summary>
    public static string? MoreRecentThan(PlanContext context, string name)
    {
        MemberContext[] survivors = Survivors(context);
        if (Array.Find(survivors, member => member.Name == name) is not { Answer: not null } named)
            return null;
        MemberContext best = survivors[0];
        bool isMoreRecent = RecencyOf(context, best)!.Value.CompareTo(RecencyOf(context, named)!.Value) > 0;
        return isMoreRecent ? best.Name : null;
    }

    /// <summary>Returns a message that says why the named member cannot supply the data from which a cluster without a
    /// quorum is rebuilt, or null if it can.</summary>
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
            { Pod.HasDamagedFiles: true } =>
                $"has damaged files, which only kubectl kv accept {context.Desired.Arguments} {name} can keep",
            _ => "never became a voter",
        };
        return $"{name} cannot be the survivor: it {why}. {choice}";
    }

    /// <summary>Explains to the user why no member can supply the data from which a cluster without a quorum is
    /// rebuilt. Damaged data is still data, and may be the only copy, so the message never says that damaged data is
    /// gone.</summary>
    public static string WhyNoSurvivor(PlanContext context) =>
        context.Members.FirstOrDefault(member => member is { HasData: true, Pod.HasDamagedFiles: true }) is { } damaged
            ? "Each voter with data has damaged files. Restore a backup. If you have no backup, keep one member's " +
              $"damaged data. For {damaged.Name}, run kubectl kv accept {context.Desired.Arguments} {damaged.Name}."
            : "No voter still has its data, so recover from a snapshot or the archive.";

    /// <summary>Returns the volume that holds the data from which the recovery starts the new cluster, or null if that
    /// volume is gone or unusable.</summary>
    public static ObservedVolume? VolumeOf(PlanContext context, RecoveryRecord recovery) =>
        context.Observed.Volumes.FirstOrDefault(volume => volume.Member == recovery.Member &&
            volume is { IsOurs: true, IsTerminating: false, IsLost: false, Origin: VolumeOrigin.Here });

    /// <summary>Returns how recent the member's log is, for comparison with other members, or null if the member does
    /// not answer. etcd reports only its commit index. So if any member lacks the last entry's term and index, all
    /// members are compared by their commit index, and the term is 0.</summary>
    public static (ulong Term, ulong Index)? RecencyOf(PlanContext context, MemberContext member)
    {
        if (member.Answer is not { } answer)
            return null;
        if (context.Observed.Answers.All(each => each.LastEntry is not null))
            return answer.LastEntry;
        return (0UL, answer.RaftIndex);
    }

    /// <summary>Checks a KvRestore that promotes a standby. Returns the reason why the promotion must never begin, or
    /// null if it is still valid. It is void if the standby was promoted already, or if the standby has moved to
    /// another volume before the promotion was committed.</summary>
    private static string? WhyPromotionVoid(PlanContext context, ObservedRestore promotion)
    {
        // The promotion of a standby is void if its claim no longer belongs to a standby. If the status is lost before
        // the switchover between the sites is done, only the claim shows that the promotion must not begin again.
        ObservedVolume? volume = VolumeOf(context, promotion.Recovery);
        if (volume is { IsStandby: false })
            return "The standby has been promoted already.";

        // A committed promotion can no longer be called off, and so has no expiry.
        bool isCommitted = promotion.ExpiresAt is null;
        return !isCommitted && volume is not null && volume != StandbyRules.VolumeOf(context)
            ? "The standby has moved to another volume in the meantime."
            : null;
    }

    /// <summary>Returns what must happen before a restore may stop the running members, or null if they may be stopped
    /// now. Running members are stopped only if they could start again after a failed restore.</summary>
    private static string? AwaitedForWayBack(PlanContext context)
    {
        if (context.OnDeletedVolume is { } doomed)
        {
            return $"{doomed.Name} to be replaced, because its PersistentVolumeClaim is being deleted, " +
                "and stopping its pod would lose the volume";
        }

        if (!context.Ready.Any(member => member.IsOutdated))
            return null;

        // The spec has changed. The restored cluster would get the new settings, so one member must prove them first,
        // unless the rollout has stopped or waits for its window, in which case the old settings are used.
        MemberContext[] updated = [.. context.Members.Where(member => member.IsUpdated)];
        bool hasNewSpecWorked = updated.Any(member => member.IsHealthy);
        bool awaitsWindow = updated.Length == 0 && context.IsRolloutDeferred;
        if (hasNewSpecWorked || awaitsWindow || context.Rollout.IsStopped)
            return null;
        return "a member to run with the changed spec, which the restored cluster gets";
    }
}
