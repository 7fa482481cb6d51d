using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Brings the cluster's record up to date with the observed state. The record notes when each failure began,
/// so that timeouts survive an operator restart. Entries of operations that have ended are dropped.</summary>
public static class RecordTimers
{
    /// <summary>Returns the cluster's record, brought up to date with what a pass has observed. The method starts or
    /// clears the timestamps of lasting problems, such as a lost quorum or an unhealthy member. It drops the entries of
    /// a hibernation, rolling update or upgrade that has ended, and fills in values that a new or lost status lacks.
    /// </summary>
    public static ClusterRecord Refresh(DesiredCluster desired, ObservedCluster observed)
    {
        var context = new PlanContext(desired, observed);
        HibernationRecord? hibernation = HibernationRules.IsOver(context) ? null : observed.Record.Hibernation;

        // Members that are stopped on purpose, or are still waking, count neither as failed nor as a lost quorum.
        bool isAsleep = hibernation is { ExplainsSilence: true };
        bool isQuorumLost = context.HasFormed && !context.Quorum.Holds && !isAsleep;
        ClusterRecord record = observed.Record;
        string membersBeforeRoll = RollingUpdateRules.IsRollOver(context) ? "" : record.MembersBeforeRoll;
        UpgradeSnapshot? upgradeSnapshot = UpgradeRules.IsOver(context) ? null : record.UpgradeSnapshot;
        return record with
        {
            MembersBeforeRoll = membersBeforeRoll,
            UpgradeSnapshot = upgradeSnapshot,
            QuorumLostSince = RunTimer(isQuorumLost, record.QuorumLostSince, observed.Now),
            ReplacingSince = RunTimer(context.IsReplacing, record.ReplacingSince, observed.Now),
            Hibernation = hibernation,

            // The ID that the cluster had before it became a standby.
            SetAside = StandbyRules.RecallSetAside(context),
            Tls = record.Tls ?? (context.HasFormed ? TlsRules.Recall(context) : null),
            FailedRollout = TemplateRules.FailureToKeep(context),
            Members =
            [
                .. context.Members.Select(
                    member => TemplateRules.Refresh(context, member, Refresh(member, isAsleep, observed.Now))),
            ],
        };
    }

    /// <summary>Returns since when a state has lasted: the recorded time, or the present time if the state is new.
    /// Returns null if the state does not hold.</summary>
    private static DateTimeOffset? RunTimer(bool holds, DateTimeOffset? recorded, DateTimeOffset now) =>
        holds ? recorded ?? now : null;

    /// <summary>Returns a member's entry for the status, with the time since which the member has been unhealthy
    /// (SilentSince) brought up to date. The repair rules measure their timeouts from that time. The time and the count
    /// of repair restarts are cleared once the member is healthy.</summary>
    /// <param name="isAsleep">Whether the members are down on purpose, because of a hibernation.</param>
    private static MemberRecord Refresh(MemberContext member, bool isAsleep, DateTimeOffset now)
    {
        // A joining member needs no timer for its silence, because a join has its own deadline.
        if (member.Record.Phase == MemberPhase.Joining)
            return member.Record;

        return member.IsHealthy || isAsleep
            ? member.Record with { SilentSince = null, Restarts = 0, RestartedAt = null }
            : member.Record with { SilentSince = member.Record.SilentSince ?? now };
    }
}
