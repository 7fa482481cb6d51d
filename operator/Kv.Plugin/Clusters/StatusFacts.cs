using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Builds what <c>status</c> and <c>backups</c> print for scripts. Every field is always present, and is null
/// if it is not known. Scripts rely on the names, so fields may only be added.</summary>
internal static class StatusFacts
{
    public static JsonObject Of(ClusterHealth health)
    {
        ClusterView cluster = health.Cluster;
        JsonNode? status = cluster.Status;
        return new JsonObject
        {
            ["namespace"] = cluster.Namespace,
            ["name"] = cluster.Name,
            ["attention"] = health.Attention,
            ["problems"] = JsonPaths.ArrayOf(health.Problems, each => Of(each, cluster)),
            ["phase"] = health.Phase,
            ["message"] = health.Message,
            ["observedAt"] = status.Copy(StatusField.ObservedAt),
            ["release"] = status.Copy(StatusField.Release),
            ["etcdVersion"] = status.Copy(StatusField.Version),
            ["readyMembers"] = health.Pods.ReadyCount,
            ["wantedMembers"] = health.MemberCount,
            ["members"] = JsonPaths.ArrayOf(cluster.Members, each => OfMember(each, health)),
            ["replayedUntil"] = cluster.IsStandby ? status.Copy(StatusField.StandbyAsOf) : null,
            ["restorableUntil"] = status.Copy(OverviewField.RestorableUntil),
            ["timelines"] = TimelinesOf(cluster),
            ["oldVolumes"] = JsonPaths.CopyOf(status.Items(StatusField.OldVolumes)),
            ["authorityRotation"] = status.Copy(StatusField.AuthorityRotation),
            ["productionLacks"] = JsonPaths.ArrayOf(ProductionGaps.Of(cluster), each => each),
        };
    }

    public static JsonObject Of(SnapshotList snapshots)
    {
        ClusterView cluster = snapshots.Cluster;
        return new JsonObject
        {
            ["name"] = cluster.Name,
            ["restorableUntil"] = cluster.Status.Copy(OverviewField.RestorableUntil),
            ["timelines"] = TimelinesOf(cluster),
            ["snapshots"] = JsonPaths.ArrayOf(snapshots.All, each => OfSnapshot(each, snapshots)),
            ["oldVolumes"] = JsonPaths.CopyOf(cluster.Status.Items(StatusField.OldVolumes)),
        };
    }

    private static JsonObject Of(Problem problem, ClusterView cluster) => new()
    {
        ["reason"] = problem.Reason,
        ["urgency"] = problem.Urgency,
        ["message"] = cluster.WithScope(problem.Message),
        ["advice"] = cluster.WithScope(problem.Advice),
        ["command"] = problem.Command,
    };

    private static JsonObject OfMember(JsonNode member, ClusterHealth health) => new()
    {
        ["name"] = member.Copy(MemberField.Name),
        ["role"] = member.Copy(MemberField.Role),
        ["health"] = health.HealthOf(member),
        ["lag"] = member.Copy(MemberField.Lag),
        ["raftIndex"] = member.Copy(MemberField.RaftIndex),
        ["bytes"] = member.Copy(MemberField.DbSize),
        ["pod"] = health.Pods.StateOf(member),
        ["node"] = member.Copy(MemberField.Node),
        ["zone"] = member.Copy(MemberField.Zone),
    };

    private static JsonArray TimelinesOf(ClusterView cluster) => JsonPaths.ArrayOf(
        Timeline.AllOf(cluster),
        each => new JsonObject
        {
            ["timeline"] = each.Json.Copy(TimelineField.Timeline),
            ["from"] = each.Json.Copy(TimelineField.From),
            ["until"] = each.Json.Copy(TimelineField.Until),
            ["fromRevision"] = each.Json.Copy(TimelineField.FromRevision),
            ["untilRevision"] = each.Json.Copy(TimelineField.UntilRevision),
            ["origin"] = each.Origin,
        });

    private static JsonObject OfSnapshot(JsonNode snapshot, SnapshotList list) => new()
    {
        ["name"] = snapshot.Name(),
        ["phase"] = snapshot.Copy(SnapshotField.Phase),
        ["verified"] = ClusterView.IsGood(snapshot),
        ["hasObject"] = list.HasObject(snapshot),
        ["lacksKey"] = OldKeys.AreAllMissing(list.Cluster, snapshot),
        ["completedAt"] = snapshot.Copy(SnapshotField.CompletedAt),
        ["revision"] = snapshot.Copy(SnapshotField.Revision),
        ["bytes"] = snapshot.Copy(SnapshotField.Size),
        ["location"] = snapshot.Copy(SnapshotField.Location),
        ["message"] = snapshot.Copy(SnapshotField.Message),
    };
}
