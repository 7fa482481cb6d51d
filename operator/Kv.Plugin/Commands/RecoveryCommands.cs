using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>The commands that take a cluster back to an earlier state. A restore in place first shows what would be
/// lost, and asks for confirmation.</summary>
internal static class RecoveryCommands
{
    /// <summary>The fields of the spec that --into does not copy. They would make the new cluster share backups or
    /// names with the original, or keep the new cluster from starting.</summary>
    private static readonly string[] NotCopied =
    [
        SpecField.Bootstrap, SpecField.Snapshots, SpecField.Archive, SpecField.Upgrade, SpecField.ClientService,
        SpecField.Hibernated, SpecField.Paused, SpecField.DeletionProtection, SpecField.Standby,
    ];

    private static readonly Option<string?> Snapshot = ObjectName("--snapshot", "the KvSnapshot to restore");
    private static readonly Option<string?> Survivor = ObjectName(
        "--survivor", "the member whose data is kept; default: the member or the archive with the newest data");

    private static readonly Option<int?> Old = new("--old-volumes")
    {
        Description = "return to the volumes that the recovery with this number has set aside",
        CustomParser = given =>
            ParseNumber(given, "--old-volumes needs the number of a recovery, from the line Set aside of the status"),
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

    private static readonly Option<string?> Into = ObjectName("--into", "create this new cluster instead");

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "restore",
            "Restores a moment of the archive or a snapshot, in place or into a new cluster",
            [Cluster, .. ArchiveMoment.Options, Snapshot, Old, AsOf, Into, NewRevision, Yes, Minutes, Verbose],
            RestoreAsync),
        Subcommand.Of(
            "recover",
            "Rebuilds a cluster that has lost its quorum",
            [Cluster, Survivor, NewRevision, Yes, Minutes, Verbose],
            RecoverAsync),
    ];

    private static async Task<int> RestoreAsync(Invocation run)
    {
        (ArchiveMoment? moment, string? snapshot, int? old) = (ArchiveMoment.Read(run), run.Of(Snapshot), run.Of(Old));
        if (new object?[] { moment, snapshot, old }.Count(each => each is not null) != 1)
        {
            throw new PluginException(
                "say what to restore: name one of --to, --before-deletion-of, --snapshot and --old-volumes");
        }

        if (old is not null && run.Of(Into) is not null)
            throw new PluginException("--old-volumes restores in place, so it cannot be combined with --into");
        string? asOf = ReadAsOf(run);
        if (old is not null && asOf is not null)
            throw new PluginException("--old-volumes reads no bucket, so it cannot be combined with --bucket-as-of");
        ClusterView cluster = await (run.Of(Into) is null ? run.Change.ReadUnpausedAsync() : run.Change.ReadAsync());
        if (moment is not null && cluster.Spec.At(SpecField.Archive) is null)
        {
            throw new PluginException(
                $"{run.Name} has no spec.archive, so only its snapshots can be restored. List them with kubectl kv " +
                $"backups {cluster.Arguments}, and name one with --snapshot");
        }

        JsonNode? source = snapshot is null ? null : await run.Kubectl.GetAsync($"{ClusterView.Snapshots}/{snapshot}");
        if (source is not null && source.Text(SnapshotField.Phase) != SnapshotPhases.Done)
            throw new PluginException($"the snapshot {snapshot} is not verified: {source.Text(SnapshotField.Message)}");
        if (source is not null && !ClusterView.IsGood(source))
            run.Screen.Line(source.Text(SnapshotField.Message), Tone.Warning);
        if (run.Of(Into) is { } copy)
            return await CopyAsync(run, cluster, copy, moment, source, asOf);
        JsonObject? point = moment?.Of(cluster);
        point?.Remove(MomentField.Cluster);
        point?.Remove(MomentField.Destination);
        JsonObject from = point is not null ? JsonPaths.Nest(OriginField.Archive, point)
            : snapshot is not null ? JsonPaths.Nest(OriginField.SnapshotName, snapshot)
            : JsonPaths.Nest(OriginField.OldVolumesRecovery, old);
        if (asOf is not null)
            from[OriginField.BucketAsOf] = asOf;
        return await RestoreInPlace.RunAsync(run, from, run.Of(NewRevision));
    }

    private static string? ReadAsOf(Invocation run) => run.Of(AsOf) is { } text
        ? ArchiveMoment.ParseTime(text) ?? throw new PluginException(
            "--bucket-as-of needs an age such as 2h, or a time with a zone: 2026-01-31T12:00:00Z")
        : null;

    /// <summary>Throws if a cluster of this name exists, or if a deleted one has left volumes. The operator would not
    /// restore over such volumes, but would wait for a person's decision.</summary>
    private static async Task RefuseLeftVolumesAsync(Kubectl kubectl, string name)
    {
        if (await kubectl.FindAsync($"{ClusterView.Resource}/{name}") is not null)
            throw new PluginException($"the cluster {name} already exists. Give --into another name");
        JsonNode? claims =
            await kubectl.FindAsync("pvc", $"--selector={Names.Cluster}={name},!{Names.Retained}");
        if (Array.Find(claims.Items("items"), each => each.At("metadata.deletionTimestamp") is null) is { } claim)
        {
            throw new PluginException(
                $"a deleted cluster named {name} left volumes, such as {claim.Name()}, and the operator does not " +
                "restore over them. Give --into another name");
        }
    }

    private static async Task<int> CopyAsync(
        Invocation run, ClusterView cluster, string name, ArchiveMoment? moment, JsonNode? snapshot, string? asOf)
    {
        await RefuseLeftVolumesAsync(run.Kubectl, name);
        JsonObject spec = cluster.Spec!.DeepClone().AsObject();
        Array.ForEach(NotCopied, field => spec.Remove(field));
        spec.RemoveAt(SpecField.StorageResumeFrom);
        JsonObject source = moment is null
            ? SourceOf(cluster, snapshot)
            : await new ArchiveChoice(run, cluster, moment, asOf).BuildSourceAsync();
        if (asOf is not null)
            source[SourceField.BucketAsOf] = asOf;
        if (run.Of(NewRevision) is { } revision)
        {
            source[SourceField.NewRevision] = revision;
            run.Screen.Line(
                $"{name} begins at revision {revision}, which may be lower than a revision that clients have seen. " +
                "Restart each client that moves to it.",
                Tone.Bad);
        }

        spec.SetAt(SpecField.BootstrapFromSnapshot, source);
        await run.Kubectl.CreateAsync(new JsonObject
        {
            ["apiVersion"] = ResourceKinds.ApiVersion,
            ["kind"] = ResourceKinds.Cluster,
            ["metadata"] = JsonPaths.Nest("name", name),
            ["spec"] = spec,
        });
        ClusterView copy = await (run.Change with { Name = name }).FollowAsync(
            each => each.Says(ConditionTypes.Ready) || each.Says(ConditionTypes.Stalled) ||
                each.Condition(ConditionTypes.Degraded).Text("reason") == Reasons.RestoreFailed,
            run.Change.NewProgress().OfNewCluster);
        if (!copy.Says(ConditionTypes.Ready))
        {
            throw new PluginException(
                $"the cluster {name} was created, but is not ready. {copy.Message} To see " +
                $"what to do, run {copy.StatusCommand}");
        }

        run.Screen.Line($"{name} is ready. It has no backups of its own yet.", Tone.Good);
        return 0;
    }

    private static JsonObject SourceOf(ClusterView cluster, JsonNode? snapshot)
    {
        JsonObject source = JsonPaths.Nest(SourceField.Name, snapshot.Name());
        JsonNode? destination = snapshot.At(SnapshotField.Destination) ?? cluster.ArchiveDestination;
        if (destination.At(DestinationField.Encryption) is not null)
            source[SourceField.IdentitySecret] = cluster.IdentitySecret;
        return source;
    }

    private static async Task<int> RecoverAsync(Invocation run)
    {
        ClusterView cluster = await run.Change.ReadUnpausedAsync();
        if (cluster.Condition(ConditionTypes.Available).Text("reason") is not (Reasons.QuorumLost or Reasons.DataLost))
            throw new PluginException($"{run.Name} has not lost its quorum, so there is nothing to recover");
        run.Screen.Line(cluster.Condition(ConditionTypes.Available).Text("message"));
        new StatusScreen(run.Screen, cluster, DateTimeOffset.UtcNow).WriteMembers(
            await run.Kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(run.Name)}"));
        return await RestoreInPlace.RunAsync(
            run, JsonPaths.Nest(OriginField.SurvivorMember, run.Of(Survivor)), run.Of(NewRevision));
    }
}
