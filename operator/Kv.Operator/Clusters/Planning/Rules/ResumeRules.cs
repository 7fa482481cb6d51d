using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Resumes a deleted cluster from the claims that it has left. The claims only change their owner, and the
/// status is then rebuilt from them as if it had been lost. No member is forced to form a cluster by itself, so Raft
/// keeps a minority from serving outdated data. Copied claims follow <see cref="CopyRules"/> instead.</summary>
internal static class ResumeRules
{
    internal const string Field = "spec.storage.resumeFrom";

    /// <summary>Takes the next step in starting a new KvCluster from the claims that a deleted KvCluster of the same
    /// name has left, or that a backup tool has restored. Each call takes over one claim, or passes copied volumes on
    /// to <see cref="CopyRules"/>. The plan is blocked if the user must decide which data to use. Returns null if the
    /// cluster already has an ID or members, is being restored, or has no claim to take over.</summary>
    public static ClusterAction? Resume(PlanContext context)
    {
        if (context.HasFormed || context.Members.Count > 0 || context.Observed.Record.Recovery is not null)
            return null;

        // A copied volume has already been chosen as the start of a new cluster, so there is nothing left to decide.
        if (context.Observed.Volumes.Any(volume => volume.IsChosenCopy))
            return null;

        // MarkedFor is the ID of the cluster whose data a claim holds. A left-over claim comes from an earlier
        // KvCluster, and a stale claim has data that is known to be out of date.
        ObservedVolume[] withData =
        [
            .. context.Observed.Volumes.Where(volume => volume is { MarkedFor: not 0, IsTerminating: false } &&
                context.Desired.SerialOf(volume.Member) >= 0),
        ];
        ObservedVolume[] old = [.. withData.Where(volume => volume.IsLeftOver)];
        ObservedVolume[] usable = [.. old.Where(volume => volume is { IsStale: false, IsLost: false })];

        // If this KvCluster already owns a claim with data, that claim records which old cluster was chosen. A
        // restarted operator therefore goes on taking the claims of the same cluster.
        if (withData.FirstOrDefault(volume => volume is { IsOurs: true, IsRetained: false }) is { } taken)
            return TakeNext(usable.Where(volume => volume.Origin != VolumeOrigin.Copy), taken.MarkedFor);
        if (context.Desired.ResumeFrom is not 0 and var chosen)
        {
            return Use(context, usable, chosen)
                ?? AskUser($"{Field} names the cluster {chosen:x}, which has no usable volume.", usable);
        }

        if (context.Desired.TakesCopies && usable.Any(volume => volume.Origin == VolumeOrigin.Copy))
            return CopyRules.Choose(context, usable);
        if (context.Desired.TakesCopies && usable.Length == 0)
        {
            return AskUser(
                $"{Field} is Copy, but no usable claim has a name such as data-{context.Desired.Name}-0.", usable);
        }

        if (old.Length == 0 || context.Desired.IgnoresOldVolumes)
            return null;

        // If some claims were backed up together with this spec, only the claims of their cluster are considered. The
        // user means the cluster that was running when the backup was taken, and not older clusters whose volumes were
        // only kept beside it.
        if (Array.Find(usable, volume => volume.IsRestoredWithSpec) is { } running)
            usable = [.. usable.Where(volume => volume.MarkedFor == running.MarkedFor)];
        return FindProblem(context, usable) is { } problem
            ? AskUser(problem, usable)
            : Use(context, usable, usable[0].MarkedFor);
    }

    /// <summary>Handles a joining member whose claim was left by a deleted KvCluster. If the member is not in the
    /// member list, its record is dropped, so that the join starts again with another number. If it is listed, its
    /// claim is taken over, provided that the data is usable. Returns null in any other case.</summary>
    public static ClusterAction? ResolveCollision(PlanContext context, MemberContext member)
    {
        if (member is not { Record.Phase: MemberPhase.Joining, Volume: { IsLeftOver: true } volume, Pod: null })
            return null;
        if (member.Entry is null && (!context.HasFormed || context.Observed.Members is not null))
            return new ClusterAction.Forget(member.Name, "An earlier cluster left a volume for this name.");
        return member.Entry is null || volume.IsStale || volume.HoldsOtherThan(context.Observed.Record.ClusterId)
            ? null
            : new ClusterAction.ResumeVolume(member.Name, volume.Uid, "Its member is still in the member list.");
    }

    /// <summary>Returns the reason why the user must decide whether to resume from the volumes, or null if the operator
    /// may resume from them by itself.</summary>
    private static string? FindProblem(PlanContext context, ObservedVolume[] usable)
    {
        if (usable.Length == 0 && context.Observed.Volumes.Any(each => each is { IsLeftOver: true, IsStandby: true }))
            return "A deleted standby of this name left its volume. To use its data, add spec.standby again.";
        if (usable.Length == 0)
            return "A deleted cluster of this name left only lost volumes or volumes of removed members.";
        if (usable.Any(volume => volume.MarkedFor != usable[0].MarkedFor))
            return "Several deleted clusters of this name left volumes.";
        if (context.Desired.HasBootstrap && !usable.Any(volume => volume.IsRestoredWithSpec))
            return "A deleted cluster of this name left volumes, but spec.bootstrap names another source of data.";

        // The quorum of copied volumes is checked later, because only their inspection shows how many voters there
        // were.
        if (usable.Any(volume => volume.Origin == VolumeOrigin.Copy))
            return null;

        HashSet<string> voters = [.. usable.SelectMany(volume => volume.Voters)];
        Quorum quorum = voters.Count > 0
            ? new Quorum(voters.Count, usable.Count(volume => voters.Contains(volume.Member)))
            : new Quorum(context.Desired.Replicas, usable.Length);
        return quorum.Holds
            ? null
            : $"A deleted cluster of this name left volumes for only {quorum.Healthy} of {quorum.Voters} members. " +
                "If it has no quorum after it resumes, recover it with a KvRestore.";
    }

    /// <summary>Takes the next step in starting from the volumes of the deleted cluster with the given ID. If all their
    /// data was written on these very volumes, the next claim is simply taken over. Otherwise they may be copies, which
    /// <see cref="CopyRules"/> must inspect first. Returns null if no usable volume has that cluster's data.</summary>
    private static ClusterAction? Use(PlanContext context, ObservedVolume[] usable, ulong clusterId)
    {
        ObservedVolume[] volumes = [.. usable.Where(volume => volume.MarkedFor == clusterId)];
        return volumes.All(volume => volume.Origin == VolumeOrigin.Here)
            ? TakeNext(volumes, clusterId)
            : CopyRules.Choose(context, volumes);
    }

    /// <summary>Takes over the next left-over claim that holds data of the cluster with the given ID. Returns null if
    /// there is none.</summary>
    private static ClusterAction.ResumeVolume? TakeNext(IEnumerable<ObservedVolume> usable, ulong clusterId) =>
        usable.FirstOrDefault(volume => volume.MarkedFor == clusterId) is { } next
            ? new ClusterAction.ResumeVolume(next.Member, next.Uid, $"It holds data of the cluster {clusterId:x}.")
            : null;

    /// <summary>Blocks the plan until the user says in spec.storage.resumeFrom which old volumes to start from. The
    /// message states the problem, and lists each possible value: the ID of each deleted cluster that has usable
    /// volumes, and None.</summary>
    private static ClusterAction.Blocked AskUser(string problem, ObservedVolume[] usable)
    {
        IEnumerable<string> choices = usable.OrderBy(volume => volume.Member, StringComparer.Ordinal)
            .GroupBy(volume => volume.MarkedFor, volume => volume.Member)
            .Select(members => $"to \"{members.Key:x}\" to resume from the volumes of {string.Join(", ", members)}")
            .Append("to None to start without the old data");
        return new ClusterAction.Blocked(
            BlockReason.ResumeUncertain,
            $"{problem} Set {Field} {string.Join("; or ", choices)}. Unused volumes are kept.");
    }
}
