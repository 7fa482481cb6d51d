using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Transfers leadership as the move-leader annotation requests. The annotation is removed whether or not the
/// transfer succeeds, so that it cannot take effect much later.</summary>
public static class LeaderRules
{
    /// <summary>Transfers the leadership to the member that a user has named in the KvCluster's move-leader annotation.
    /// Removes the annotation instead once that member leads, if the member is no healthy voter, if no leader is known,
    /// or if the transfer has failed too often. Returns null if there is no such annotation.</summary>
    public static ClusterAction? Move(PlanContext context)
    {
        if (context.Desired.LeaderRequest is not { } name)
            return null;
        MemberContext? wanted = context.Members.FirstOrDefault(member => member.Name == name);
        MemberEntry? leader = context.Observed.Members?.FirstOrDefault(entry => entry.Id == context.LeaderId);
        return wanted switch
        {
            { IsLeader: true } => Drop($"{name} is the leader."),
            not { IsHealthy: true, Record.Phase: MemberPhase.Ready } =>
                Drop("Leadership stays where it is, because the requested member is not a healthy voter."),
            _ when leader is null || context.Observed.LeaderMoveFailures >= RemovalRules.LeaderMovesMax =>
                Drop("Leadership stays, because the leader does not hand it over."),
            _ => new ClusterAction.MoveLeader(leader.Member, name, wanted.Entry!.Id, "An annotation requested it."),
        };

        ClusterAction Drop(string why) => new ClusterAction.DropRequest(name, why);
    }
}
