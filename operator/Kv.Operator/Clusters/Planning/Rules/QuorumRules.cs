using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Reports a loss of quorum or of all data. The operator does not guess at a fix, but leaves the decision to
/// the user. If the failed machines come back, the quorum returns without intervention.</summary>
public static class QuorumRules
{
    /// <summary>Blocks the plan if the cluster has no quorum and every volume with its data is lost, so that the user
    /// restores a backup. The operator must not start such a cluster again on empty volumes. Returns null in any other
    /// case.</summary>
    public static ClusterAction? ReportLostData(PlanContext context)
    {
        MemberContext[] hadData = [.. context.Members.Where(member => member.HadData)];
        bool haveAllLostData = hadData.Length > 0 && hadData.All(member => !member.HasData);

        // A claim without a mark (MarkedFor is 0) is not known to have data. A retained claim belongs to no member any
        // more.
        bool isNoVolumeLeft =
            context.Observed.Volumes.All(volume => volume.IsRetained || volume.MarkedFor == 0 || volume.IsLost);
        if (!haveAllLostData || !isNoVolumeLeft || context.Quorum.Holds)
            return null;

        return new ClusterAction.Blocked(
            BlockReason.DataLost,
            "All volumes with the cluster's data are lost. " +
            "Recover the cluster from a snapshot or its archive with a KvRestore.");
    }

    /// <summary>Ends the plan while the cluster has no quorum, because the later rules need one. A brief loss is
    /// reported as a wait, and a lasting loss as a problem, both with the unavailable members. The only change that
    /// this rule makes is to expand the volume of a failing member. Returns null if the cluster has a quorum.</summary>
    public static ClusterAction? WaitForQuorum(PlanContext context)
    {
        if (context.Quorum.Holds)
            return null;

        if (context.HasAlarm(AlarmKind.Corrupt) && context.Observed.Members is not null)
        {
            return new ClusterAction.Blocked(
                BlockReason.Corrupt,
                "The cluster has no quorum: too many members are unhealthy or have a CORRUPT alarm. " +
                "Recover it with a KvRestore.");
        }

        // Full volumes may be the reason why the members fail, so their expansion is not held back. An expansion
        // changes no membership and needs no quorum.
        ClusterAction? growing = VolumeRules.GrowFirst(context);
        bool isRefused = growing is ClusterAction.GrowVolume && context.Observed.ResizeRefusal is not null;
        if (growing is not null && !isRefused)
            return growing;

        string missing = string.Join(
            ", ", context.Members.Where(member => !member.IsHealthy && member.Record.Phase != MemberPhase.Joining)
                .Select(member => member.Name + CauseSuffixOf(member)));
        string text = missing.Length == 0 ? "" : $". Unavailable members: {missing}";
        return context.HasLostQuorum
            ? new ClusterAction.Blocked(
                BlockReason.QuorumLost,
                $"The cluster has lost quorum{text}. {DescribeCure(context)}")
            : context.Wait($"a quorum of voters{text}");
    }

    /// <summary>Returns the sentence that says how the cluster regains its quorum. A recovery may lose writes, so it is
    /// not advised while the API server refuses the pod of a member that has its data.</summary>
    private static string DescribeCure(PlanContext context) =>
        context.Members.Any(member => member is { Pod: null, HasData: true, PodRefusal: not null })
            ? "The members whose pods the API server refuses still have their data. " +
              "First change the policy or quota that refuses those pods."
            : "Bring the members back or, if they are permanently lost, recover the cluster with a KvRestore.";

    /// <summary>Returns the reason why a member is unavailable, in parentheses, to follow the member's name in a status
    /// message. Returns an empty string if no reason is known.</summary>
    private static string CauseSuffixOf(MemberContext member) => member switch
    {
        { HasVolume: false } => " (its volume is lost)",
        { Pod: null, PodRefusal: not null } => " (the API server refuses its pod)",
        { Pod: null } => " (it has no pod)",
        { Pod: { Node.Length: > 0, NodeDownSince: not null } } => $" (its node {member.Pod.Node} is down)",
        { Pod.ProblemText.Length: > 0 } => $" ({member.Pod.ProblemText})",
        { Answer: null } => " (it does not respond)",
        { Answer.LeaderId: 0 } => " (it has no leader)",
        _ => "",
    };
}
