using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Reports a loss of quorum. The operator does not guess at a fix; the user decides. If the failed machines
/// come back, quorum returns without intervention.</summary>
public static class QuorumRules
{
    public static ClusterAction? ReportLostData(PlanContext context)
    {
        MemberContext[] had = [.. context.Members.Where(member => member.HadData)];
        bool isLost = had.Length > 0 && had.All(member => !member.HasData) &&
            context.Observed.Volumes.All(volume => volume.IsRetained || volume.MarkedFor == 0 || volume.IsLost) &&
            !context.Quorum.Holds;
        return !isLost
            ? null
            : RecoveryRules.RefuseRequest(context) ?? new ClusterAction.Blocked(
                BlockReason.DataLost,
                "All volumes with the cluster's data are lost. " +
                "Recover the cluster from a snapshot or its archive with a KvRestore.");
    }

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

        // Full volumes may be why the members fail. Expanding them changes no membership and needs no quorum.
        if (VolumeRules.GrowFirst(context) is { } growing)
            return growing;

        string missing = string.Join(
            ", ", context.Members.Where(member => !member.IsHealthy && member.Record.Phase != MemberPhase.Joining)
                .Select(member => member.Name + Problem(member)));
        string text = missing.Length == 0 ? "" : $". Unavailable members: {missing}";
        return context.HasLostQuorum
            ? new ClusterAction.Blocked(
                BlockReason.QuorumLost,
                $"The cluster has lost quorum{text}. Bring the members back or, if they are permanently lost, " +
                "recover the cluster with a KvRestore.")
            : context.Wait($"a quorum of voters{text}");
    }

    private static string Problem(MemberContext member) => member switch
    {
        { HasVolume: false } => " (its volume is lost)",
        { Pod: null } => " (it has no pod)",
        { Pod.ProblemText.Length: > 0 } => $" ({member.Pod.ProblemText})",
        { Answer: null } => " (it does not respond)",
        { Answer.LeaderId: 0 } => " (it has no leader)",
        _ => "",
    };
}
