using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>The commands that take a cluster back to an earlier state. A restore in place first shows what would be
/// lost, and asks for confirmation.</summary>
internal static class RecoveryCommands
{
    /// <summary>Spec fields that --into omits. They would make the new cluster share backups or names with the
    /// original, or keep it from starting.</summary>
    private static readonly string[] NotCopied =
        ["bootstrap", "snapshots", "archive", "upgrade", "clientService", "hibernated", "paused", "deletionProtection"];

    private static readonly Option<string?> Snapshot = Text("--snapshot", "the KvSnapshot to restore");
    private static readonly Option<string?> Survivor = Text("--survivor", "the member whose data is kept");
    private static readonly Option<int?> Old = new("--old-volumes")
    {
        Description = "return to the volumes that the recovery with this number has set aside",
        CustomParser = given =>
        {
            if (int.TryParse(given.Tokens[0].Value, CultureInfo.InvariantCulture, out int number))
                return number;
            given.AddError("--old-volumes needs the number of a recovery, which kubectl kv status shows");
            return null;
        },
    };

    private static readonly Option<long?> NewRevision = new("--new-revision")
    {
        Description = "the revision with which the restored cluster begins; default: above all that clients have seen",
        CustomParser = given =>
        {
            if (long.TryParse(given.Tokens[0].Value, CultureInfo.InvariantCulture, out long number) && number > 1)
                return number;
            given.AddError("--new-revision needs a whole number above 1");
            return null;
        },
    };

    private static readonly Option<string?> AsOf =
        Text("--bucket-as-of", "read a versioned bucket as it was just before this time, or an age such as 2h");

    private static readonly Option<string?> Into = Text("--into", "create this new cluster instead");

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "restore",
            "Restores a moment of the archive or a snapshot, in place or into a new cluster",
            [Cluster, .. ArchiveMoment.Options, Snapshot, Old, AsOf, Into, NewRevision, Yes, Minutes],
            RestoreAsync),
        Subcommand.Of(
            "recover",
            "Rebuilds a cluster that has lost its quorum",
            [Cluster, Survivor, NewRevision, Yes, Minutes],
            RecoverAsync),
    ];

    private static async Task<int> RestoreAsync(Invocation run)
    {
        (ArchiveMoment? moment, string? snapshot, int? old) = (ArchiveMoment.Read(run), run.Of(Snapshot), run.Of(Old));
        if (new object?[] { moment, snapshot, old }.Count(each => each is not null) != 1)
            throw new PluginException("name one of --to, --before-deletion-of, --snapshot and --old-volumes");
        if (old is not null && run.Of(Into) is not null)
            throw new PluginException("--old-volumes restores in place, so it cannot be combined with --into");
        string? asOf = ReadAsOf(run);
        if (old is not null && asOf is not null)
            throw new PluginException("--old-volumes reads no bucket, so it cannot be combined with --bucket-as-of");
        ClusterView cluster = await (run.Of(Into) is null ? run.Change.ReadUnpausedAsync() : run.Change.ReadAsync());
        if (moment is not null && cluster.Spec.At("archive") is null)
            throw new PluginException($"{run.Name} has no spec.archive. If it has a snapshot, name it with --snapshot");
        JsonNode? source = snapshot is null ? null : await run.Kubectl.GetAsync($"{ClusterView.Snapshots}/{snapshot}");
        if (source is not null && source.Text("status.phase") != "Done")
            throw new PluginException($"the snapshot {snapshot} is not verified: {source.Text("status.message")}");
        if (source is not null && !ClusterView.IsGood(source))
            run.Screen.Line(source.Text("status.message"), Tone.Warning);
        if (run.Of(Into) is { } copy)
            return await CopyAsync(run, cluster, copy, moment, source, asOf);
        JsonObject? point = moment?.Of(cluster);
        point?.Remove("cluster");
        point?.Remove("destination");
        JsonObject from = point is not null ? JsonPaths.Nest("archive", point)
            : snapshot is not null ? JsonPaths.Nest("snapshot.name", snapshot)
            : JsonPaths.Nest("oldVolumes.recovery", old);
        if (asOf is not null)
            from["bucketAsOf"] = asOf;
        return await RestoreInPlace.RunAsync(run, from, run.Of(NewRevision));
    }

    private static string? ReadAsOf(Invocation run) => run.Of(AsOf) is { } text
        ? ArchiveMoment.ParseTime(text) ?? throw new PluginException(
            "--bucket-as-of needs an age such as 2h, or a time with a zone: 2026-01-31T12:00:00Z")
        : null;

    /// <summary>The operator would not restore over the volumes of a deleted cluster, but wait for a decision.
    /// </summary>
    private static async Task RefuseLeftVolumesAsync(Kubectl kubectl, string name)
    {
        if (await kubectl.FindAsync($"{ClusterView.Resource}/{name}") is not null)
            throw new PluginException($"the cluster {name} already exists. Give --into another name");
        JsonNode? claims =
            await kubectl.FindAsync("pvc", $"--selector=kvoperator.io/cluster={name},!kvoperator.io/retained");
        if (Array.Find(claims.Items("items"), each => each.At("metadata.deletionTimestamp") is null) is { } claim)
        {
            throw new PluginException(
                $"a deleted cluster named {name} left volumes, such as {claim.Name()}. Give --into another name");
        }
    }

    private static async Task<int> CopyAsync(
        Invocation run, ClusterView cluster, string name, ArchiveMoment? moment, JsonNode? snapshot, string? asOf)
    {
        await RefuseLeftVolumesAsync(run.Kubectl, name);
        JsonObject spec = cluster.Spec!.DeepClone().AsObject();
        Array.ForEach(NotCopied, field => spec.Remove(field));
        spec["storage"]!.AsObject().Remove("resumeFrom");
        JsonObject source = moment is null
            ? JsonPaths.Nest("name", snapshot.Name())
            : JsonPaths.Nest("archive", moment.Of(cluster));
        if ((snapshot.At("spec.destination") ?? cluster.ArchiveDestination).At("encryption") is not null)
            source["identitySecret"] = cluster.IdentitySecret;
        if (asOf is not null)
            source["bucketAsOf"] = asOf;
        if (run.Of(NewRevision) is { } revision)
        {
            source["newRevision"] = revision;
            run.Screen.Line(
                $"For clients that move to {name}, the revision may go back to {revision}. Restart them.", Tone.Bad);
        }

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
        ClusterView cluster = await run.Change.ReadUnpausedAsync();
        if (cluster.Condition("Available").Text("reason") is not ("QuorumLost" or "DataLost"))
            throw new PluginException($"{run.Name} has not lost its quorum, so there is nothing to recover");
        run.Screen.Line(cluster.Condition("Available").Text("message"));
        new StatusScreen(run.Screen, cluster, DateTimeOffset.UtcNow).WriteMembers(
            await run.Kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(run.Name)}"));
        return await RestoreInPlace.RunAsync(
            run, JsonPaths.Nest("survivor.member", run.Of(Survivor)), run.Of(NewRevision));
    }
}
