namespace Kv.Operator.Planning.Rules;

/// <summary>Adopts a running etcd cluster. The operator's members join it in the usual way. The original members are
/// untouched until the spec allows their removal and all new members are healthy; then they are removed one at a time.
/// </summary>
public static class AdoptionRules
{
    private const int LeaderMovesMax = 3;

    /// <summary>Runs before the rule that waits for quorum, so that an unreachable etcd cluster is reported as the
    /// cause.</summary>
    public static ClusterAction? ReportSource(PlanContext scene) =>
        scene is { IsAdopting: true, HasFormed: true, Quorum.Holds: false } ? TroubleOf(scene) : null;

    /// <summary>Waits until the adopted cluster is healthy. Runs after repair and before any scaling.</summary>
    public static ClusterAction? AwaitSource(PlanContext scene)
    {
        if (!scene.IsAdopting || !scene.HasFormed)
            return null;

        // Original members that are about to be removed need not respond.
        bool isLeaving = IsComplete(scene) && scene.Desired.IsAdoptionFinal;
        bool isWrong = scene.Observed.Source?.Obstacle is Obstacle.EtcdIsAnother or Obstacle.EtcdUnsupported;
        if (isWrong || !isLeaving)
            return TroubleOf(scene) ?? SilentOther(scene, isLeaving);
        return null;
    }

    /// <summary>Moves leadership to a managed member, then removes the original members one at a time, unhealthy ones
    /// first.</summary>
    public static ClusterAction? Finalize(PlanContext scene)
    {
        if (!scene.IsAdopting)
            return null;

        MemberEntry[] others = [.. scene.Others];
        if (others.Length == 0)
            return scene.Ready.Any() ? new ClusterAction.EndAdoption("The adoption of etcd is complete.") : null;
        if (!scene.Desired.IsAdoptionFinal || !IsComplete(scene))
            return null;
        if (scene.Ready.FirstOrDefault(member => !member.IsHealthy) is { } sick)
            return scene.Wait($"{sick.Name} to become healthy before the original etcd members are removed");
        if (!scene.DoViewsAgree)
            return scene.Wait("all voters to agree on the member list");

        MemberEntry next = others
            .OrderBy(scene.IsHealthy)
            .ThenBy(entry => entry.Id == scene.LeaderId)
            .ThenBy(entry => entry.PeerUrl, StringComparer.Ordinal)
            .First();
        return (ClusterAction?)MoveLeader(scene, others) ?? Remove(scene, next);
    }

    /// <summary>Records the etcd cluster's ID instead of bootstrapping a new cluster.</summary>
    internal static ClusterAction Begin(PlanContext scene) =>
        (ClusterAction?)TroubleOf(scene) ?? (scene.Observed.Source is { ClusterId: not 0 } source
            ? new ClusterAction.RecordClusterId(
                source.ClusterId, "The etcd cluster is reachable. Starting to adopt it.")
            : scene.Wait("the etcd cluster to respond"));

    /// <summary>Whether all of the operator's members are voters.</summary>
    private static bool IsComplete(PlanContext scene) =>
        scene.StayingCount == scene.Desired.Replicas && scene.Ready.Count() == scene.Desired.Replicas;

    private static ClusterAction.Blocked? TroubleOf(PlanContext scene) =>
        scene.Observed.Source is { Obstacle: { } obstacle, Trouble: var trouble }
            ? new ClusterAction.Blocked(obstacle, trouble)
            : null;

    private static ClusterAction.Blocked? SilentOther(PlanContext scene, bool isLeaving) =>
        !isLeaving && scene.Others.FirstOrDefault(entry => !entry.IsLearner && !scene.IsHealthy(entry)) is { } silent
            ? new ClusterAction.Blocked(
                Obstacle.EtcdUnreachable,
                $"The etcd member {silent.PublishedName} ({silent.Member.TrimStart('~')}) is unhealthy, or the " +
                "operator cannot reach it. Repair the member, or add its client URL to " +
                "spec.bootstrap.fromEtcd.endpoints.")
            : null;

    /// <summary>Transfers leadership first, because removing the leader would stall the cluster until an election.
    /// </summary>
    private static ClusterAction.MoveLeader? MoveLeader(PlanContext scene, MemberEntry[] others)
    {
        MemberEntry? leader = others.FirstOrDefault(entry => entry.Id == scene.LeaderId);
        if (leader is null || scene.Observed.LeaderMoveFailures >= LeaderMovesMax)
            return null;

        MemberContext heir = scene.Ready
            .OrderBy(member => scene.LagOf(member.Answer!)).ThenBy(member => member.Record.Serial)
            .First();
        return new ClusterAction.MoveLeader(
            leader.Member, heir.Name, heir.Entry!.Id, "The current leader is about to be removed.");
    }

    private static ClusterAction Remove(PlanContext scene, MemberEntry entry) =>
        entry.IsLearner || scene.Quorum.AllowsRemovalOf(scene.IsHealthy(entry))
            ? new ClusterAction.Remove(
                entry.Member,
                entry.Id,
                $"All new members have joined, so the etcd member {entry.PublishedName} is no longer needed.")
            : new ClusterAction.Blocked(
                Obstacle.QuorumAtRisk,
                $"The etcd member {entry.PublishedName} cannot be removed without losing quorum. " +
                "Repair the unhealthy members first.");
}
