using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Keeps the vote of a failed member whose data may be intact, until its replacement has a place, which means
/// a node and a volume. Without such a place, the removal would gain nothing, and the failed member could no longer
/// help when its node returns.
///
/// etcd adds no learner while a voter is down, so the replacement cannot simply be started as a test. Instead, the
/// replacement first gets its volume, and a pod that only inspects that volume. Once that pod has run, the scheduler,
/// the quotas and the provisioner have all agreed. A member that fails on a node that takes new pods needs no such
/// proof, because its removal frees its own place.</summary>
public static class VacancyRules
{
    /// <summary>Takes the next step in testing whether a failed member's replacement can run, or calls the replacement
    /// off if the member may recover. Returns null if there is no step to take now.</summary>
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

    /// <summary>Reports that a failed member's replacement has no node to run on yet, or returns null if no replacement
    /// is waiting. The wait can take days, so this rule still expands the volumes of the other members.</summary>
    public static ClusterAction? Await(PlanContext context)
    {
        if (MaybeIntact(context).FirstOrDefault(member => AwaitsPlace(context, member)) is not { } failed)
            return null;
        if (VolumeRules.Grow(context) is ClusterAction.GrowVolume expansion)
            return expansion;
        return context.Wait(
            $"a place for the replacement of {failed.Name}{context.Joiner?.ProblemSuffix}. Until then " +
            $"{failed.Name} keeps its vote. Bring its node back, or add a node");
    }

    /// <summary>Whether a failed member whose data may be intact must stay in the member list, because nothing shows
    /// yet that its replacement can get a node and a volume (a place). No such proof is needed if the member's own node
    /// takes new pods, because the removal then frees a place.</summary>
    internal static bool AwaitsPlace(PlanContext context, MemberContext member)
    {
        if (!MaybeIntact(context).Contains(member))
            return false;
        bool freesOwnPlace = member.Pod is { NodeDownSince: null, IsNodeCordoned: false };
        bool hasReplacementStarted = context.Joiner is { Answer: not null } or { IsVoter: true };
        return !freesOwnPlace && !hasReplacementStarted && !HasPlace(context);
    }

    /// <summary>Whether a pod that only inspects a joining member's volume must stay, because it tests or proves that a
    /// failed member's replacement can be scheduled.</summary>
    internal static bool Reserves(PlanContext context, ObservedPod pod) =>
        context.Joiner is { Entry: null } joiner && joiner.Name == pod.Member && MaybeIntact(context).Any();

    /// <summary>Returns the nodes that already have as many members as one node may have, or null if there are none or
    /// the members need not be spread. A new pod must avoid those nodes explicitly, because the scheduler alone would
    /// give away a node while the pod of that node's member is being recreated.</summary>
    internal static AvoidedPlaces? FullNodes(PlanContext context)
    {
        int most = context.Desired.NeedsOwnNodes ? 1 : Placement.ToleratedOf(context.Desired.Replicas);
        string nodes = string.Join(',', context.Ready.Select(member => member.Place?.Node).OfType<string>()
            .CountBy(node => node).Where(node => node.Value >= most).Select(node => node.Key)
            .Order(StringComparer.Ordinal));
        return context.Desired.SpreadsOverNodes && nodes.Length > 0 ? new(nodes, "") { AreFull = true } : null;
    }

    /// <summary>Whether the test pod that inspects the volume of a failed member's replacement has run on a usable
    /// node, which proves that the replacement can be scheduled. A member that is returning may need the same node, so
    /// the proof counts only while all members that stay are healthy.</summary>
    private static bool HasPlace(PlanContext context)
    {
        if (context.Joiner?.Pod is not { NodeDownSince: null, IsNodeCordoned: false, IsTerminating: false } pod)
            return false;
        bool hasInspectionRun = pod.Inspection is { Contents: not null } or { Failure: not null };
        return hasInspectionRun && context.Ready.All(member => member.IsHealthy) && !IsTaken(context);
    }

    /// <summary>Whether each member needs a node of its own, and another member runs on the joining member's
    /// node.</summary>
    private static bool IsTaken(PlanContext context) =>
        context is { Desired: { NeedsOwnNodes: true, SpreadsOverNodes: true }, Joiner.Pod.Node: [_, ..] node } &&
        context.Ready.Any(member => member.Pod?.Node == node);

    /// <summary>The voters that are being replaced although their data may be intact, as long as the cluster lacks
    /// their replacements.</summary>
    private static IEnumerable<MemberContext> MaybeIntact(PlanContext context) => context.Voters.Where(member =>
        member is { Record.Cause: ReplacementCause.Unhealthy, HasData: true } && !context.IsComplete);

    /// <summary>Whether the reason for replacing the member has ended, so that the replacement is called off and the
    /// repair rules judge the member again. That is no longer possible once the new member votes.</summary>
    private static bool MayRecover(PlanContext context, MemberContext member)
    {
        if (context.Joiner is { IsVoter: true })
            return false;
        if (member.IsHealthy)
            return true;

        bool keepsCrashing = member.Pod?.Crashes >= context.Desired.Times.CrashesMax;
        bool hasUsedAllRestarts = member.Record.Restarts >= context.Desired.Times.RestartsMax;
        bool lacksRoom = member.Pod is { LacksRoomToCatchUp: true };
        return !(member.HasNodeTimedOut || keepsCrashing || hasUsedAllRestarts || lacksRoom);
    }

    /// <summary>Runs a pod that inspects the joining member's volume, to test whether that member can be scheduled, and
    /// starts over if the test fails. Returns null if there is nothing to do now. That includes a member that has no
    /// volume yet or is already a learner, because the joining rules handle both.</summary>
    private static ClusterAction? Reserve(PlanContext context, MemberContext joiner, MemberContext failed)
    {
        if (joiner is not { Entry: null, Volume: { MarkedFor: 0 } volume })
            return null;
        if (IsTaken(context))
            return JoiningRules.AbortJoin(joiner, "A member has returned to its node.");

        // A volume with a capacity is bound, and may be tied to a node without room. If no pod has run on it by the
        // deadline, the join starts over with a new volume.
        bool isLate = context.Now - joiner.Pod?.CreatedAt >= context.Desired.Times.LearnerDeadline;
        if (!joiner.HasVolume || joiner.HasNodeTimedOut || (isLate && volume.CapacityBytes != 0))
            return JoiningRules.AbortJoin(joiner, "No pod could use its volume.");
        if (joiner.Pod is { IsTerminating: false } pod && (isLate || pod.IsFinished))
        {
            // The test pod is deleted, so that the next test starts afresh. The other members may have moved to other
            // nodes since the pod was created. New settings from the spec are taken back too, because they may have
            // been no help.
            return new ClusterAction.DeletePod(joiner.Name, pod.Uid, pod.Version, "The test pod found no node.")
            { RollsTo = "" };
        }

        return joiner.Pod is null && context.Ready.All(member => member.IsHealthy)
            ? new ClusterAction.InspectVolume(
                joiner.Name, volume.Uid, $"A test pod shows whether a node has room to replace {failed.Name}.")
            { Avoids = FullNodes(context) }
            : null;
    }
}
