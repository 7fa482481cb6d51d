namespace Kv.Operator.Planning.Rules;

/// <summary>Records in the status when each failure began, so that timeouts survive an operator restart.</summary>
public static class RecordTimers
{
    public static ClusterRecord Refresh(DesiredCluster wanted, ObservedCluster found)
    {
        var scene = new PlanContext(wanted, found);
        bool isQuorumLost = scene.HasFormed && !scene.Quorum.Holds;
        return found.Record with
        {
            MembersBeforeRoll = RollingUpdateRules.IsRollOver(scene) ? "" : found.Record.MembersBeforeRoll,
            UpgradeSnapshot = UpgradeRules.IsOver(scene) ? null : found.Record.UpgradeSnapshot,
            QuorumLostSince = isQuorumLost ? found.Record.QuorumLostSince ?? found.Now : null,
            ReplacingSince = scene.IsReplacing ? found.Record.ReplacingSince ?? found.Now : null,
            Members = [.. scene.Members.Select(member => Refresh(member, found.Now))],
        };
    }

    private static MemberRecord Refresh(MemberContext member, DateTimeOffset now)
    {
        if (member.Record.Phase == MemberPhase.Joining)
            return member.Record; // joining has its own deadline

        return member.IsHealthy
            ? member.Record with { SilentSince = null, Restarts = 0, RestartedAt = null }
            : member.Record with { SilentSince = member.Record.SilentSince ?? now };
    }
}
