using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Checks that a membership change leaves a working quorum. These are etcd's strict reconfiguration rules
/// (IsReadyToAddVotingMember and related methods of membership.RaftCluster).</summary>
internal static class QuorumRules
{
    /// <summary>Whether the started voters still form a quorum after an unstarted voter is added.</summary>
    public static bool AllowAdding(IEnumerable<ClusterMember> members)
    {
        (int voters, int started) = Count(members);

        // Growing from one member to two is always allowed, although there is no quorum until the new member starts.
        return (voters == 1 && started == 1) || started >= Quorum(voters + 1);
    }

    /// <summary>Whether the connected voters still form a quorum after one more voter is added. This also applies to
    /// adding a learner, which will become a voter. Some voters may be down or unstarted. That matches etcd 3.5.30;
    /// early 3.5 releases required all voters to be connected.</summary>
    public static bool AllowGrowing(int voters, int connected) => voters == 1 || connected >= Quorum(voters + 1);

    /// <summary>Whether the started voters form a quorum after a running learner is promoted.</summary>
    public static bool AllowPromoting(IEnumerable<ClusterMember> members)
    {
        (int voters, int started) = Count(members);
        return started + 1 >= Quorum(voters + 1);
    }

    public static bool AllowRemoving(IEnumerable<ClusterMember> members, ulong id)
    {
        (int voters, int started) = Count(members.Where(member => member.Id != id));
        return voters > 0 && started >= Quorum(voters);
    }

    /// <summary>Whether the connected voters still form a quorum after one of them is removed.</summary>
    public static bool AllowLosing(int voters, int connected) => connected - 1 >= 1 + ((voters - 1) / 2);

    private static int Quorum(int voters) => (voters / 2) + 1;

    private static (int Voters, int Started) Count(IEnumerable<ClusterMember> members)
    {
        ClusterMember[] voters = [.. members.Where(member => !member.IsLearner)];
        return (voters.Length, voters.Count(member => member.IsStarted));
    }
}
