using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Distinguishes a cluster that denies the operator access from a cluster that is down. The readiness probe
/// needs a quorum but no credentials, so the pods show whether the clients are served.</summary>
internal static class LockOut
{
    /// <summary>Whether the cluster serves its clients while it denies the operator access. That is the case if a
    /// member has denied a call, no member has returned the member list, and a quorum of the voters has ready
    /// pods.</summary>
    public static bool IsLockedOut(DesiredCluster desired, Observation observation)
    {
        if (observation.Denial is null || observation.Observed.Members is not null)
            return false;

        var context = new PlanContext(desired, observation.Observed);
        MemberContext[] voters =
            [.. context.Members.Where(member => !context.HasFormed || member.Record.Phase != MemberPhase.Joining)];
        return new Quorum(voters.Length, voters.Count(HasReadyPod)).Holds;
    }

    public static bool HasReadyPod(MemberContext member) =>
        member.Pod is { IsTerminating: false, ReadySince: not null };
}
