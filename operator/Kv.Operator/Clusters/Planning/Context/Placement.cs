using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Where the voters run, and how a move would change that.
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

    private Placement(PlanContext context, MemberContext[] voters)
    {
        _voters = voters;
        _tolerated = ToleratedOf(voters.Length);
        Place[] used = [.. voters.Select(member => member.Place!)];
        bool hasZones = used.All(place => place.Zone.Length > 0);
        Place[] usable = [.. (context.Observed.UsableNodes ?? []).Where(place => !hasZones || place.Zone.Length > 0)];
        bool Suffice(Func<Place, string> domainOf) =>
            used.Concat(usable).DistinctBy(domainOf).Count() * _tolerated >= voters.Length;
        bool IsUsed(Place place) => used.Any(each => each.Node == place.Node);

        _countsNodes = context.Desired.SpreadsOverNodes && Suffice(place => place.Node);
        _countsZones = context.Desired.SpreadsOverZones && hasZones && Suffice(place => place.Zone);

        // Within a zone, all nodes without a member are equivalent, so one of them represents the rest.
        _targets =
        [
            .. usable.Where(place => !(context.Desired.NeedsOwnNodes && IsUsed(place)))
                .DistinctBy(place => IsUsed(place) ? place : place with { Node = "" }),
        ];
    }

    /// <summary>The placement of the members that stay or are being moved; null unless all are on a node.</summary>
    public static Placement? Of(PlanContext context)
    {
        MemberContext[] voters = [.. context.Ready, .. context.Members.Where(each => each.IsMoving && each.IsVoter)];
        return voters.All(member => member.Place is not null) ? new Placement(context, voters) : null;
    }

    /// <summary>The number of voters that the cluster can lose.</summary>
    public static int ToleratedOf(int voters) => voters - new Quorum(voters, voters).Size;

    /// <summary>The member whose move helps most, preferably a new follower; null if no move helps.</summary>
    public MemberContext? BestToMove() => _voters
        .Where(CanImprove)
        .OrderBy(member => _targets.Min(target => CrowdingAfter(member, target)))
        .ThenBy(member => member.IsLeader)
        .ThenByDescending(member => member.Record.Serial)
        .FirstOrDefault();

    public bool CanImprove(MemberContext member) => _targets.Any(target => Improves(member, target));

    public bool Improves(MemberContext member, Place target) =>
        CrowdingAfter(member, target).CompareTo(CrowdingAfter(member, member.Place!)) < 0;

    /// <summary>The members' nodes and zones that are not among the best targets. Naming these instead of the targets
    /// leaves the choice to the scheduler, and lets an autoscaler add a node.</summary>
    public AvoidedPlaces? PlacesToAvoid(MemberContext member)
    {
        if (!CanImprove(member))
            return null;
        (int, int) least = _targets.Min(target => CrowdingAfter(member, target));
        Place[] best = [.. _targets.Where(target => CrowdingAfter(member, target) == least)];
        Place[] used = [.. _voters.Select(voter => voter.Place!)];
        string[] zones = _countsZones ? [.. used.Select(ZoneOf).Except(best.Select(ZoneOf))] : [];

        // A node in an avoided zone needs no name of its own, and some autoscalers ignore a pod that names nodes.
        IEnumerable<string> nodes =
            used.Where(place => !zones.Contains(place.Zone)).Select(NodeOf).Except(best.Select(NodeOf));
        return new AvoidedPlaces(Join(nodes), Join(zones));
    }

    private static string NodeOf(Place place) => place.Node;

    private static string ZoneOf(Place place) => place.Zone;

    private static string Join(IEnumerable<string> names) => string.Join(',', names.Order(StringComparer.Ordinal));

    private (int Nodes, int Zones) CrowdingAfter(MemberContext moved, Place target)
    {
        int Surplus(Func<Place, string> domainOf) => _voters
            .CountBy(member => domainOf(member == moved ? target : member.Place!))
            .Sum(domain => Math.Max(0, domain.Value - _tolerated));
        return (_countsNodes ? Surplus(place => place.Node) : 0, _countsZones ? Surplus(place => place.Zone) : 0);
    }
}
