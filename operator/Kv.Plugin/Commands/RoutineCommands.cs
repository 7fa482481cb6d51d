using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>The commands that change a cluster without any risk of losing data.</summary>
internal static class RoutineCommands
{
    private static readonly Option<string?> SnapshotName = ObjectName("--name", "the name of the KvSnapshot");
    private static readonly Argument<string> Leader = Word("member", "the member that is to lead");
    private static readonly Option<bool> NoSnapshot = new("--without-snapshot") { Description = "take no snapshot" };

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of("snapshot", "Takes and verifies a snapshot", [Cluster, SnapshotName, Minutes], SnapshotAsync),
        Subcommand.Of("move-leader", "Makes another member the leader", [Cluster, Leader, Minutes], MoveLeaderAsync),
        Subcommand.Of("restart", "Restarts the members one by one", [Cluster, Minutes], RestartAsync),
        Subcommand.Of(
            "hibernate", "Stops the members, and keeps their volumes",
            [Cluster, NoSnapshot, Yes, Minutes], HibernateAsync),
        Subcommand.Of("wake", "Starts the members of a hibernated cluster", [Cluster, Minutes], WakeAsync),
    ];

    private static JsonNode? DestinationOf(ClusterView cluster) =>
        cluster.Spec.At(SpecField.SnapshotsDestination) ?? cluster.Spec.At(SpecField.UpgradeDestination);

    private static ClusterView WithMembers(ClusterView cluster) => cluster.IsStandby
        ? throw new PluginException($"{cluster.Name} is a standby, and has no members until it is promoted")
        : cluster;

    private static async Task<int> SnapshotAsync(Invocation run)
    {
        ClusterView cluster = WithMembers(await run.Change.ReadAsync());
        if (cluster.IsAsleep)
            throw new PluginException(cluster.HibernationNotice);
        JsonNode destination = DestinationOf(cluster) ?? throw new PluginException(
            $"{run.Name} has no spec.snapshots.destination. To save a snapshot on this machine, run " +
            $"kubectl kv ctl {cluster.Arguments} snapshot save {run.Name}.db");
        string name = run.Of(SnapshotName) ?? $"{run.Name}-{DateTime.UtcNow:yyyyMMdd-HHmmss}";
        await run.Kubectl.CreateAsync(new JsonObject
        {
            ["apiVersion"] = ResourceKinds.ApiVersion,
            ["kind"] = ResourceKinds.Snapshot,
            ["metadata"] = JsonPaths.Nest("name", name),
            ["spec"] = new JsonObject
            {
                [SnapshotSpecField.Cluster] = run.Name,
                [SnapshotSpecField.Destination] = destination.DeepClone(),
            },
        });
        JsonNode done = await run.Change.FollowAsync(
            $"{ClusterView.Snapshots}/{name}",
            each => each.Text(SnapshotField.Phase) is SnapshotPhases.Done or SnapshotPhases.Failed,
            SnapshotField.Message);
        string outcome = done.Text(SnapshotField.Phase) == SnapshotPhases.Done ? "is not verified" : "has failed";
        if (!ClusterView.IsGood(done))
            throw new PluginException($"the snapshot {name} {outcome}: {done.Text(SnapshotField.Message)}");
        run.Screen.Line(
            $"The snapshot {name} is verified: revision {done.Text(SnapshotField.Revision)}, " +
            $"{Screen.Bytes(done.Number(SnapshotField.Size))}, at {done.Text(SnapshotField.Location)}",
            Tone.Good);
        return 0;
    }

    private static async Task<int> MoveLeaderAsync(Invocation run)
    {
        string member = run.Of(Leader)!;
        ClusterView cluster = WithMembers(await run.Change.ReadUnpausedAsync());
        string[] healthy =
        [
            .. cluster.Members.Where(each => each.IsTrue(MemberField.Healthy))
                .Select(each => each.Text(MemberField.Name)),
        ];
        if (!healthy.Contains(member))
        {
            throw new PluginException(
                $"{member} is not one of the healthy voters. Choose one of these: {string.Join(", ", healthy)}");
        }

        await run.Change.AnnotateAsync(Names.MoveLeader, member);
        cluster = await run.Change.FollowAsync(each => each.Annotation(Names.MoveLeader) != member);
        if (cluster.Status.Text(StatusField.Leader) != member)
        {
            throw new PluginException(
                $"the leader is still {cluster.Status.Text(StatusField.Leader)}. To see why, read the events with " +
                $"kubectl describe kvcluster {cluster.Arguments}");
        }

        run.Screen.Line($"{member} is the leader.", Tone.Good);
        return 0;
    }

    private static async Task<int> RestartAsync(Invocation run)
    {
        if (await run.Change.ReadUnpausedAsync() is { IsOutOfService: true } idle)
        {
            throw new PluginException(
                $"{run.Name} does not serve, so it was not restarted. {idle.Message}");
        }

        await run.Change.PatchAsync(JsonPaths.Nest(
            ClusterField.PodMetadataAnnotations,
            new JsonObject { ["kubectl.kubernetes.io/restartedAt"] = Screen.Moment(DateTimeOffset.UtcNow) }));
        ClusterView cluster = await run.Change.FollowAsync(each =>
            each.IsObserved && (each.Says(ConditionTypes.Ready) || each.IsAsleep || each.Says(ConditionTypes.Stalled) ||
                each.Condition(ConditionTypes.Degraded).Text("reason") == Reasons.RolloutStalled));
        if (!cluster.Says(ConditionTypes.Ready) && !cluster.IsAsleep)
            throw new PluginException(cluster.Message);
        bool isDone = cluster.Says(ConditionTypes.MembersUpdated) && !cluster.IsAsleep;
        run.Screen.Line(isDone ? "All members have restarted." : cluster.Message, Tone.Good);
        return 0;
    }

    private static async Task<int> HibernateAsync(Invocation run)
    {
        ClusterView cluster = WithMembers(await run.Change.ReadUnpausedAsync());
        bool takesSnapshot = DestinationOf(cluster) is not null && !run.Of(NoSnapshot);
        run.Screen.Line(
            $"All members of {cluster.Namespace}/{run.Name} will stop, and clients get no answers until you wake it. " +
            $"The volumes stay. {(takesSnapshot ? "A snapshot is taken first." : "No snapshot is taken.")}",
            Tone.Warning);
        await run.Change.ConfirmAsync();
        if (run.Of(NoSnapshot))
            await run.Change.AnnotateAsync(Names.HibernateWithoutSnapshot, "true");
        await run.Change.PatchAsync(JsonPaths.Nest(ClusterField.Hibernated, true));
        cluster = await run.Change.FollowAsync(each =>
            each.IsAsleep ||
            (each.IsObserved && each.Condition(ConditionTypes.Degraded).Text("reason") == Reasons.HibernationBlocked));
        if (!cluster.IsAsleep)
        {
            throw new PluginException(
                $"{run.Name} has not hibernated. {cluster.Message} To withdraw the request, " +
                $"run {cluster.WakeCommand}");
        }

        run.Screen.Line(cluster.HibernationNotice, Tone.Good);
        return 0;
    }

    private static async Task<int> WakeAsync(Invocation run)
    {
        ClusterView cluster = await run.Change.ReadUnpausedAsync();
        if (cluster is { IsReplaced: true, IsSealed: false })
        {
            run.Screen.Line(
                "A standby has replaced this cluster. Once this cluster is awake, it can be a second writer: both " +
                "sites may take writes, and neither gets those of the other.",
                Tone.Bad);
        }

        if (cluster.Annotation(Names.HibernateWithoutSnapshot).Length > 0)
            await run.Change.AnnotateAsync(Names.HibernateWithoutSnapshot, null);
        await run.Change.PatchAsync(JsonPaths.Nest(ClusterField.Hibernated, null));
        ClusterView woken = await run.Change.FollowAsync(each => each.IsObserved && (each.IsUp || each.IsOutOfService));

        // A cluster that has only now found the mark is about to seal itself and stop.
        if ((woken.IsSealed || !cluster.IsReplaced) && woken.Status.At(StatusField.ArchiveReplacedBy) is not null)
            throw new PluginException($"{run.Name} is out of service: a standby has replaced it. Use that site.");
        if (woken.IsUp)
            run.Screen.Line($"{run.Name} is ready.", Tone.Good);
        else
            run.Screen.Line(woken.Message, Tone.Warning);
        return 0;
    }
}
