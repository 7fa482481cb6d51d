using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Computes the condition LeaderPreferred, which says whether the leader runs in one of
/// spec.preferredLeaderZones. This condition does not affect Ready.</summary>
public static class LeaderPlace
{
    public const string ConditionType = ConditionTypes.LeaderPreferred;

    /// <summary>Computes the condition LeaderPreferred, which says whether the leader runs in one of
    /// spec.preferredLeaderZones, and if not, why.</summary>
    /// <returns>The value of the condition LeaderPreferred; null if the spec names no preferred zones, or if none of
    /// the operator's members leads.</returns>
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

        return Not(
            "AwaitingHandover",
            "it has not handed over yet to a member in a preferred zone. If that lasts, its log gives the reason");

        Assessment Not(string reason, string why) => Assessment.False(reason, $"{leader.Name} leads, because {why}.");
    }
}
