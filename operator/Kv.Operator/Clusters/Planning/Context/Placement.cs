using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>The nodes and zones in which the voters run, and how moving one voter elsewhere would change that.
///
/// A node or zone is crowded if it holds more voters than the cluster can lose. A move must lower the number of such
/// surplus voters, on nodes first and then in zones, so moves cannot go in circles. Nodes or zones count only if there
/// are enough of them to end the crowding: three members in two zones are no safer than in one.</summary>
internal sealed class Placement
{
    private readonly MemberContext[] _voters;
    private readonly Place[] _targets;
    private readonly int _tolerated;
    private readonly bool _countsNodes;
    private readonly bool _countsZones;

    /// <summary>Collects where the voters run, and the nodes to which one of them could move. It also decides whether
    /// the spread over nodes and the spread over zones count. Each counts only if the spec asks for it, and if there
    /// are enough nodes or zones that none need hold more voters than the cluster can lose.</summary>
    private Placement(PlanContext context, MemberContext[] voters)
    {
        _voters = voters;
        _tolerated = ToleratedOf(voters.Length);
        Place[] used = [.. voters.Select(member => member.Place!)];
        bool hasZones = used.All(place => place.Zone.Length > 0);
        Place[] usable = [.. (context.Observed.UsableNodes ?? []).Where(place => !hasZones || place.Zone.Length > 0)];
        bool HasEnoughDomains(Func<Place, string> domainOf) =>
            used.Concat(usable).DistinctBy(domainOf).Count() * _tolerated >= voters.Length;
        bool IsUsed(Place place) => used.Any(each => each.Node == place.Node);

        _countsNodes = context.Desired.SpreadsOverNodes && HasEnoughDomains(place => place.Node);
        _countsZones = context.Desired.SpreadsOverZones && hasZones && HasEnoughDomains(place => place.Zone);

        // Within a zone, all nodes without a member are equally good targets, so only one such node is kept for each
        // zone.
        _targets =
        [
            .. usable.Where(place => !(context.Desired.NeedsOwnNodes && IsUsed(place)))
                .DistinctBy(place => IsUsed(place) ? place : place with { Node = "" }),
        ];
    }

    /// <summary>Returns the placement of the members that stay or are being moved. Returns null if any of those members
    /// has no pod on a node.</summary>
    public static Placement? Of(PlanContext context)
    {
        MemberContext[] voters = [.. context.Ready, .. context.Members.Where(each => each.IsMoving && each.IsVoter)];
        return voters.All(member => member.Place is not null) ? new Placement(context, voters) : null;
    }

    /// <summary>The number of voters that a cluster of the given size can lose without losing its quorum.</summary>
    public static int ToleratedOf(int voters) => voters - new Quorum(voters, voters).Size;

    /// <summary>Returns the member whose move best relieves the nodes and zones that hold more voters than the cluster
    /// can lose, or null if no move helps. Among equally good members, followers come before the leader, and newer
    /// members before older members.</summary>
    public MemberContext? BestToMove() => _voters
        .Where(CanImprove)
        .OrderBy(member => _targets.Min(target => CrowdingAfter(member, target)))
        .ThenBy(member => member.IsLeader)
        .ThenByDescending(member => member.Record.Serial)
        .FirstOrDefault();

    /// <summary>Whether the member could move to a usable node on which it relieves the nodes or zones that hold more
    /// voters than the cluster can lose.</summary>
    public bool CanImprove(MemberContext member) => _targets.Any(target => Improves(member, target));

    /// <summary>Whether moving the member to the target would relieve the nodes or zones that hold more voters than the
    /// cluster can lose. Nodes are compared first, and zones only if the nodes make no difference.</summary>
    public bool Improves(MemberContext member, Place target) =>
        CrowdingAfter(member, target).CompareTo(CrowdingAfter(member, member.Place!)) < 0;

    /// <summary>Returns the nodes and zones that the member's replacement must avoid: those that hold voters and are
    /// not among the best targets. Returns null if no move of the member helps. Naming the places to avoid, and not the
    /// targets, leaves the choice to the scheduler, and lets an autoscaler add a node.</summary>
    public AvoidedPlaces? PlacesToAvoid(MemberContext member)
    {
        if (!CanImprove(member))
            return null;

        // The best targets are those that leave the fewest voters beyond what the cluster can lose on one node or in
        // one zone.
        (int, int) least = _targets.Min(target => CrowdingAfter(member, target));
        Place[] best = [.. _targets.Where(target => CrowdingAfter(member, target) == least)];
        Place[] used = [.. _voters.Select(voter => voter.Place!)];
        string[] zones = _countsZones ? [.. used.Select(ZoneOf).Except(best.Select(ZoneOf))] : [];

        // A node in an avoided zone is not listed separately. The zone already excludes the node, and some autoscalers
        // ignore a pod whose affinity names nodes.
        IEnumerable<string> nodes =
            used.Where(place => !zones.Contains(place.Zone)).Select(NodeOf).Except(best.Select(NodeOf));
        return new AvoidedPlaces(Join(nodes), Join(zones));
    }

    private static string NodeOf(Place place) => place.Node;

    private static string ZoneOf(Place place) => place.Zone;

    private static string Join(IEnumerable<string> names) => string.Join(',', names.Order(StringComparer.Ordinal));

    /// <summary>The numbers of surplus voters on nodes and in zones if the given member ran at the target. A node's or
    /// zone's surplus is the number of its voters beyond those that the cluster can lose.</summary>
    private (int Nodes, int Zones) CrowdingAfter(MemberContext moved, Place target)
    {
        int Surplus(Func<Place, string> domainOf) => _voters
            .CountBy(member => domainOf(member == moved ? target : member.Place!))
            .Sum(domain => Math.Max(0, domain.Value - _tolerated));
        return (_countsNodes ? Surplus(place => place.Node) : 0, _countsZones ? Surplus(place => place.Zone) : 0);
    }
}
