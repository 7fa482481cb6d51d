using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Records in the status when each failure began, so that timeouts survive an operator restart.</summary>
public static class RecordTimers
{
    public static ClusterRecord Refresh(DesiredCluster desired, ObservedCluster observed)
    {
        var context = new PlanContext(desired, observed);
        HibernationRecord? hibernation = HibernationRules.IsOver(context) ? null : observed.Record.Hibernation;
        bool isAsleep = hibernation is { ExplainsSilence: true };
        bool isQuorumLost = context.HasFormed && !context.Quorum.Holds && !isAsleep;
        return observed.Record with
        {
            MembersBeforeRoll = RollingUpdateRules.IsRollOver(context) ? "" : observed.Record.MembersBeforeRoll,
            UpgradeSnapshot = UpgradeRules.IsOver(context) ? null : observed.Record.UpgradeSnapshot,
            QuorumLostSince = isQuorumLost ? observed.Record.QuorumLostSince ?? observed.Now : null,
            ReplacingSince = context.IsReplacing ? observed.Record.ReplacingSince ?? observed.Now : null,
            Hibernation = hibernation,
            SetAside = StandbyRules.RecallSetAside(context),
            Tls = observed.Record.Tls ?? (context.HasFormed ? TlsRules.Recall(context) : null),
            FailedRollout = TemplateRules.FailureToKeep(context),
            Members =
            [
                .. context.Members.Select(
                    member => TemplateRules.Refresh(context, member, Refresh(member, isAsleep, observed.Now))),
            ],
        };
    }

    private static MemberRecord Refresh(MemberContext member, bool isAsleep, DateTimeOffset now)
    {
        if (member.Record.Phase == MemberPhase.Joining)
            return member.Record; // joining has its own deadline

        return member.IsHealthy || isAsleep
            ? member.Record with { SilentSince = null, Restarts = 0, RestartedAt = null }
            : member.Record with { SilentSince = member.Record.SilentSince ?? now };
    }
}
