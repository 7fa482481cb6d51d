using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>The <c>LeaderPreferred</c> condition: whether the leader runs in one of <c>spec.preferredLeaderZones</c>.
/// It does not affect <c>Ready</c>.</summary>
public static class LeaderPlace
{
    public const string ConditionType = "LeaderPreferred";

    /// <returns>Null without preferred zones, or without a leader among the members.</returns>
    public static Assessment? Of(PlanContext context, IList<string>? zones)
    {
        if (zones is not { Count: > 0 } || context.Members.FirstOrDefault(each => each.IsLeader) is not { } leader)
            return null;
        MemberContext[] preferred =
            [.. context.Voters.Where(each => each.Place is { Zone.Length: > 0 } place && zones.Contains(place.Zone))];
        if (preferred.Contains(leader))
            return Assessment.True("InPreferredZone", "");
        if (preferred.Length == 0)
        {
            IEnumerable<string> found = context.Voters.Select(each =>
                $"{each.Name} in {(each.Place is { Zone.Length: > 0 } place ? place.Zone : "an unknown zone")}");
            return Not("NoMemberInZone", $"no voter runs in {string.Join(" or ", zones)}: {string.Join(", ", found)}");
        }

        if (!preferred.Any(each => each.IsHealthy))
            return Not("PreferredMemberDown", "no member in a preferred zone is healthy");
        return leader.Answer is { IsPreferred: null } || preferred.All(each => each.Answer?.IsPreferred is null)
            ? Not("OlderRelease", "priorities need kv-node 10.4.0 or later")
            : Not("AwaitingHandover", "it has not handed over yet. If that lasts, its log gives the reason");

        Assessment Not(string reason, string why) => Assessment.False(reason, $"{leader.Name} leads, because {why}.");
    }
}
