using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>The commands that take a cluster back to an earlier state. Each shows what is lost, and asks.</summary>
internal static class RecoveryCommands
{
    private const string Request = "recover";

    /// <summary>Fields that would make a copy share backups or names with the original, or not start.</summary>
    private static readonly string[] NotCopied =
        ["bootstrap", "snapshots", "archive", "upgrade", "clientService", "hibernated", "paused", "deletionProtection"];

    private static readonly Option<string?> Snapshot = Text("--snapshot", "the KvSnapshot to restore");
    private static readonly Option<string?> Survivor = Text("--survivor", "the member whose data is kept");
    private static readonly Option<string?> Into = Text("--into", "create this new cluster instead");

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "restore",
            "Restores a moment of the archive or a snapshot, in place or into a new cluster",
            [Cluster, .. ArchiveMoment.Options, Snapshot, Into, Yes, Minutes],
            RestoreAsync),
        Subcommand.Of(
            "recover", "Rebuilds a cluster that has lost its quorum", [Cluster, Survivor, Yes, Minutes], RecoverAsync),
    ];

    private static async Task<int> RestoreAsync(Invocation run)
    {
        (ArchiveMoment? moment, string? snapshot) = (ArchiveMoment.Read(run), run.Of(Snapshot));
        if (moment is null == snapshot is null)
            throw new PluginException("name one of --to, --before-deletion-of and --snapshot");
        ClusterView cluster = await (run.Of(Into) is null ? ReadIdleAsync(run) : run.Change.ReadAsync());
        if (moment is not null && cluster.Spec.At("archive") is null)
            throw new PluginException($"{run.Name} has no spec.archive. Restore a snapshot with --snapshot");
        JsonNode? source = snapshot is null ? null : await run.Kubectl.GetAsync($"{ClusterView.Snapshots}/{snapshot}");
        if (source is not null && !ClusterView.IsGood(source))
            throw new PluginException($"the snapshot {snapshot} is not verified: {source.Text("status.message")}");
        if (run.Of(Into) is { } copy)
            return await CopyAsync(run, cluster, copy, moment, source);
        if (moment is not null)
            return await RestoreArchiveAsync(run, cluster, moment.Annotation);

        if (cluster.Says("Available"))
            throw new PluginException($"{run.Name} has a quorum. Restore the snapshot into a new cluster with --into");
        run.Screen.Line(
            $"All writes after revision {source.Text("status.revision")}, of " +
            $"{Screen.Moment(source.Time("status.startedAt"))}, will be lost. The old volumes are kept.",
            Tone.Bad);
        await run.Change.ConfirmAsync();
        return await CarryOutAsync(run, cluster, $"snapshot={snapshot},confirm={cluster.Json.Text("metadata.uid")}");
    }

    private static async Task<int> RestoreArchiveAsync(Invocation run, ClusterView cluster, string request)
    {
        string id = cluster.Status.Text("clusterId");
        bool isConfirmed = false;
        try
        {
            run.Screen.Line("Trying the restore in a Job. The cluster does not change yet.");
            await run.Change.AnnotateAsync(Request, request);
            cluster = new ClusterView(await run.Change.FollowAsync(
                $"{ClusterView.Resource}/{run.Name}",
                each => each.At("status.archive.dryRun") is var trial && trial.Text("request") == request &&
                    (trial.IsTrue("failed") || trial.At("revision") is not null),
                "status.archive.dryRun.message"));
            JsonNode result = cluster.Status.At("archive.dryRun")!;
            if (result.At("revision") is null)
                throw new PluginException(result.Text("message"));
            run.Screen.Line(result.Text("message").Split(" To carry it out")[0]);
            run.Screen.Line(
                $"All writes after revision {result.Text("revision")} will be lost. When last checked, the archive " +
                $"was at revision {cluster.Status.Text("archive.untilRevision")}. The cluster is down during the " +
                "restore. Its old volumes are kept.",
                Tone.Bad);
            await run.Change.ConfirmAsync();
            isConfirmed = true;
        }
        finally
        {
            if (!isConfirmed)
                await run.Change.AnnotateAsync(Request, null);
        }

        return await CarryOutAsync(run, cluster, $"{request},confirm={id}");
    }

    private static async Task<int> CopyAsync(
        Invocation run, ClusterView cluster, string name, ArchiveMoment? moment, JsonNode? snapshot)
    {
        JsonObject spec = cluster.Spec!.DeepClone().AsObject();
        Array.ForEach(NotCopied, field => spec.Remove(field));
        spec["storage"]!.AsObject().Remove("resumeFrom");
        JsonObject source = moment is null
            ? JsonPaths.Nest("name", snapshot.Name())
            : JsonPaths.Nest("archive", moment.Of(cluster));
        if ((snapshot?["spec"] ?? cluster.Spec["archive"]).At("destination.encryption") is not null)
            source["identitySecret"] = ArchiveMoment.IdentityOf(cluster);
        spec["bootstrap"] = JsonPaths.Nest("fromSnapshot", source);
        await run.Kubectl.CreateAsync(new JsonObject
        {
            ["apiVersion"] = "kvoperator.io/v1",
            ["kind"] = "KvCluster",
            ["metadata"] = JsonPaths.Nest("name", name),
            ["spec"] = spec,
        });
        ClusterView copy = await (run.Change with { Name = name }).FollowAsync(each =>
            each.Says("Ready") || each.Says("Stalled") || each.Condition("Degraded").Text("reason") == "RestoreFailed");
        if (!copy.Says("Ready"))
            throw new PluginException(copy.Status.Text("message"));
        run.Screen.Line($"{name} is ready. It has no backups of its own yet.", Tone.Good);
        return 0;
    }

    private static async Task<int> RecoverAsync(Invocation run)
    {
        ClusterView cluster = await ReadIdleAsync(run);
        if (cluster.Condition("Available").Text("reason") is not ("QuorumLost" or "DataLost"))
            throw new PluginException($"{run.Name} has not lost its quorum, so there is nothing to recover");
        run.Screen.Line(cluster.Condition("Available").Text("message"));
        new StatusScreen(run.Screen, cluster, DateTimeOffset.UtcNow).WriteMembers(
            await run.Kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(run.Name)}"));
        JsonNode? best = cluster.Members.Where(each => each.At("raftIndex") is not null)
            .MaxBy(each => each.Number("raftIndex"));
        string survivor = run.Of(Survivor) ?? best?.Text("name") ?? throw new PluginException(
            $"no member answers. Name one that has its volume with --survivor, or run kubectl kv restore {run.Name}");
        run.Screen.Line(
            $"The cluster will be rebuilt from {survivor}. Writes that never reached it will be lost, even " +
            "acknowledged ones. If the other members can come back, wait for them instead. Their volumes are kept.",
            Tone.Bad);
        await run.Change.ConfirmAsync();
        return await CarryOutAsync(run, cluster, $"survivor={survivor},confirm={cluster.Json.Text("metadata.uid")}");
    }

    private static async Task<ClusterView> ReadIdleAsync(Invocation run)
    {
        ClusterView cluster = await run.Change.ReadUnpausedAsync();
        if (cluster.Spec.IsTrue("hibernated"))
            throw new PluginException($"{run.Name} is hibernated. To wake it, run kubectl kv wake {run.Name}");
        return cluster.Status.At("recovery") is null || cluster.Condition("Degraded").Text("reason") == "RecoveryFailed"
            ? cluster
            : throw new PluginException($"a recovery is in progress. Follow it with kubectl kv status {run.Name}");
    }

    private static async Task<int> CarryOutAsync(Invocation run, ClusterView before, string request)
    {
        await run.Change.AnnotateAsync(Request, request);
        string stale = before.Condition("Degraded").Text("message");
        bool IsOver(ClusterView each) => each.Status.At("recovery") is null &&
            (each.Status.Number("lastRecovery.number") ?? 0) > (before.Status.Number("lastRecovery.number") ?? 0);
        ClusterView cluster = await run.Change.FollowAsync(each => IsOver(each) ||
            (each.Condition("Degraded") is var fault && fault.Text("message") != stale &&
                fault.Text("reason") is "RecoveryRefused" or "RecoveryFailed" or "RestoreFailed" &&
                !fault.Text("message").Contains("dry run", StringComparison.Ordinal)) ||
            each.Status.IsTrue("archive.dryRun.failed"));
        if (!IsOver(cluster))
        {
            // A refused request must not take effect at some later time.
            if (cluster.Status.At("recovery") is null)
                await run.Change.AnnotateAsync(Request, null);
            throw new PluginException(cluster.Status.IsTrue("archive.dryRun.failed")
                ? cluster.Status.Text("archive.dryRun.message")
                : cluster.Condition("Degraded").Text("message"));
        }

        run.Screen.Line(cluster.Status.Text("lastRecovery.outcome"), Tone.Strong);
        await run.Change.FollowAsync(each => each.Says("Ready"));
        run.Screen.Line($"{run.Name} is ready.", Tone.Good);
        return 0;
    }
}
