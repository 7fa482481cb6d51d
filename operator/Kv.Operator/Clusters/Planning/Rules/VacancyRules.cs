using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Keeps the vote of a failed member whose data may be intact, until its replacement has a place. Without one,
/// the removal would gain nothing, and the member could no longer help when its node returns.
///
/// etcd adds no learner while a voter is down. So the replacement first gets its volume and a pod that only inspects
/// it. Once that pod has run, the scheduler, the quotas and the provisioner have all agreed. A member that fails on a
/// node that takes new pods needs no such proof, because it frees its own place.</summary>
public static class VacancyRules
{
    public static ClusterAction? Find(PlanContext context)
    {
        if (MaybeIntact(context).FirstOrDefault(member => MayRecover(context, member)) is { } returned)
            return new ClusterAction.EnterPhase(returned.Name, MemberPhase.Ready, "It no longer needs a replacement.");
        if (MaybeIntact(context).FirstOrDefault(member => AwaitsPlace(context, member)) is not { } failed)
            return null;
        if (context.Joiner is { } joiner)
            return Reserve(context, joiner, failed);
        int serial = context.NextFreeSerial();
        return new ClusterAction.Join(
            context.Desired.MemberName(serial), serial, IsSeed: false, $"It is to replace {failed.Name}.");
    }

    /// <summary>The wait can take days, so the volumes of the other members still grow.</summary>
    public static ClusterAction? Await(PlanContext context) =>
        MaybeIntact(context).FirstOrDefault(member => AwaitsPlace(context, member)) is { } failed
            ? (ClusterAction?)(VolumeRules.Grow(context) as ClusterAction.GrowVolume) ?? context.Wait(
                $"a place for the replacement of {failed.Name}{context.Joiner?.ProblemSuffix}. Until then " +
                $"{failed.Name} keeps its vote. Bring its node back, or add a node")
            : null;

    internal static bool AwaitsPlace(PlanContext context, MemberContext member) =>
        MaybeIntact(context).Contains(member) && member.Pod is not { NodeDownSince: null, IsNodeCordoned: false } &&
        context.Joiner is not ({ Answer: not null } or { IsVoter: true }) && !HasPlace(context);

    /// <summary>Whether an inspection pod is still needed to find or prove a place.</summary>
    internal static bool Reserves(PlanContext context, ObservedPod pod) =>
        context.Joiner is { Entry: null } joiner && joiner.Name == pod.Member && MaybeIntact(context).Any();

    /// <summary>The nodes on which another member would be one too many; null if there are none. The scheduler alone
    /// would give away a node while its member's pod is being recreated.</summary>
    internal static AvoidedPlaces? FullNodes(PlanContext context)
    {
        int most = context.Desired.NeedsOwnNodes ? 1 : Placement.ToleratedOf(context.Desired.Replicas);
        string nodes = string.Join(',', context.Ready.Select(member => member.Place?.Node).OfType<string>()
            .CountBy(node => node).Where(node => node.Value >= most).Select(node => node.Key)
            .Order(StringComparer.Ordinal));
        return context.Desired.SpreadsOverNodes && nodes.Length > 0 ? new(nodes, "") { AreFull = true } : null;
    }

    /// <summary>A member that is returning may need the same place, so the proof counts only once it serves.</summary>
    private static bool HasPlace(PlanContext context) =>
        context.Joiner?.Pod is { NodeDownSince: null, IsNodeCordoned: false, IsTerminating: false }
            and { Inspection: { Contents: not null } or { Failure: not null } } &&
        context.Ready.All(member => member.IsHealthy) && !IsTaken(context);

    private static bool IsTaken(PlanContext context) =>
        context is { Desired: { NeedsOwnNodes: true, SpreadsOverNodes: true }, Joiner.Pod.Node: [_, ..] node } &&
        context.Ready.Any(member => member.Pod?.Node == node);

    private static IEnumerable<MemberContext> MaybeIntact(PlanContext context) => context.Voters.Where(member =>
        member is { Record.Cause: ReplacementCause.Unhealthy, HasData: true } && !context.IsComplete);

    /// <summary>Whether the reason for the replacement has ended, so that the repair rules must judge again.</summary>
    private static bool MayRecover(PlanContext context, MemberContext member) =>
        context.Joiner is not { IsVoter: true } && (member.IsHealthy ||
            !(member.HasNodeTimedOut || member.Pod?.Crashes >= context.Desired.Times.CrashesMax ||
                member.Record.Restarts >= context.Desired.Times.RestartsMax ||
                member.Pod is { LacksRoomToCatchUp: true }));

    /// <summary>The joining rules create the volume, and handle a member that is a learner already.</summary>
    private static ClusterAction? Reserve(PlanContext context, MemberContext joiner, MemberContext failed)
    {
        if (joiner is not { Entry: null, Volume: { MarkedFor: 0 } volume })
            return null;
        if (IsTaken(context))
            return JoiningRules.AbortJoin(joiner, "A member has returned to its node.");
        bool isLate = context.Now - joiner.Pod?.CreatedAt >= context.Desired.Times.LearnerDeadline;
        if (!joiner.HasVolume || joiner.HasNodeTimedOut || (isLate && volume.CapacityBytes != 0))
            return JoiningRules.AbortJoin(joiner, "No pod could use its volume.");
        if (joiner.Pod is { IsTerminating: false } pod && (isLate || pod.IsFinished))
        {
            // The other members may have moved, and a change of the spec may have been no help.
            return new ClusterAction.DeletePod(joiner.Name, pod.Uid, pod.Version, "It found no place.")
            { RollsTo = "" };
        }

        return joiner.Pod is null && context.Ready.All(member => member.IsHealthy)
            ? new ClusterAction.InspectVolume(
                joiner.Name, volume.Uid, $"That shows whether the replacement of {failed.Name} has a place.")
            { Avoids = FullNodes(context) }
            : null;
    }
}
