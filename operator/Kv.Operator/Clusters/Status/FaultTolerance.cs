using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Status;

/// <summary>Computes the condition FaultTolerant, which says whether the voters are placed so that the quorum survives
/// the loss of any one node or zone. This condition does not affect Ready, because a Kubernetes cluster with few nodes
/// cannot meet it.</summary>
public static class FaultTolerance
{
    public const string ConditionType = ConditionTypes.FaultTolerant;

    private const string TooFewMembers = Reasons.TooFewMembers;

    /// <summary>Whether too many voters share a Kubernetes node or zone, so that moving a member could help.</summary>
    /// <param name="tolerance">The value of the condition FaultTolerant; null if it is not known.</param>
    internal static bool IsCrowded(Assessment? tolerance) => tolerance is { IsTrue: false, Reason: not TooFewMembers };

    /// <summary>Computes the condition FaultTolerant, which says whether the quorum would survive the loss of any one
    /// Kubernetes node or zone.</summary>
    /// <param name="stored">The value of that condition from the last reconcile pass.</param>
    /// <returns>The value of the condition FaultTolerant. It is null if the cluster has not formed or is taking over an
    /// etcd cluster. It is also null if a voter has no known node, and no earlier result about the placement of three
    /// or more voters is stored.</returns>
    internal static Assessment? Of(PlanContext context, StoredFaultTolerance stored)
    {
        if (!context.HasFormed || context.IsAdopting)
            return null;
        MemberContext[] voters =
            [.. context.Members.Where(member => member.IsVoter || member.Record.Phase == MemberPhase.Ready)];
        if (voters.Length < 3)
            return Assessment.False(TooFewMembers, DescribeTooFew(context));

        if (FindCrowd(voters, place => place.Node) is { } node)
            return Crowded(context, Reasons.SharedNode, $"the node {node.Key}", node);
        if (FindCrowd(voters, place => place.Zone) is { } zone)
        {
            bool isOnlyZone = voters.All(member => member.Place is not { } place || place.Zone == zone.Key);
            return Crowded(context, isOnlyZone ? "SingleZone" : Reasons.SharedZone, $"the zone {zone.Key}", zone);
        }

        if (voters.All(member => member.Place is not null))
            return Assessment.True("Spread", "");

        // A member that restarts has no node for a moment. The last assessment is kept in the meantime, so that the
        // timer of an alert on this condition is not reset.
        return stored.Last is { Reason: not TooFewMembers } last ? last : null;
    }

    /// <summary>Finds a node or a zone that runs more voters than the quorum can lose.</summary>
    /// <param name="domainOf">Selects either the node or the zone of a voter's place.</param>
    /// <returns>The names of those voters, with the node or zone as their key; null if there is no such place.
    /// </returns>
    private static IGrouping<string, string>? FindCrowd(MemberContext[] voters, Func<Place, string> domainOf) => voters
        .Where(member => member.Place is not null)
        .GroupBy(member => domainOf(member.Place!), member => member.Name)
        .FirstOrDefault(domain => domain.Key.Length > 0 && domain.Count() > Placement.ToleratedOf(voters.Length));

    private static Assessment Crowded(
        PlanContext context, string reason, string domain, IEnumerable<string> members) => Assessment.False(
            reason,
            $"The loss of {domain} would cost the quorum, because it runs {string.Join(", ", members)}. " +
            DescribeNextStep(context));

    /// <summary>Returns a sentence for the status that says whether and when the operator will move a member away from
    /// a node or zone that runs too many voters, or why it will not.</summary>
    private static string DescribeNextStep(PlanContext context)
    {
        if (context.Members.FirstOrDefault(member => member.IsMoving) is { } moving)
            return $"The operator is moving {moving.Name}.";
        if (context.Desired is { SpreadsOverNodes: false, SpreadsOverZones: false })
            return "The operator moves no member, because spec.scheduling sets an affinity or turns spreading off.";
        if (context.Observed.UsableNodes is null)
            return "The operator moves no member, because it cannot list the nodes.";
        if (Placement.Of(context)?.BestToMove() is null)
            return "No available node that spec.scheduling allows would end this risk.";
        return PlacementRules.NextMoveAt(context) is { } time
            ? $"The operator moves a member after {time:u}, once all members are healthy."
            : "The operator will move a member.";
    }

    private static string DescribeTooFew(PlanContext context) => context.Observed.IsLastMemberPinned
        ? "The only member's data would be lost with its node, so the PodDisruptionBudget blocks its eviction. " +
            "To drain the node, set spec.replicas to 3."
        : "A cluster with fewer than three voters needs all of them for a quorum.";
}
