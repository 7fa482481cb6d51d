using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>Chooses the archive from which <c>restore --into</c> fills a new cluster. A promoted cluster has two, its
/// own and that of its old source, but spec.bootstrap can name only one.</summary>
/// <param name="bucketAsOf">The value of --bucket-as-of as a time; null if the flag was not given.</param>
internal sealed class ArchiveChoice(Invocation run, ClusterView cluster, ArchiveMoment moment, string? bucketAsOf)
{
    private enum Place
    {
        Unknown,
        OwnArchive,
        BeforeOwnArchive,
    }

    /// <summary>Builds the value of <c>spec.bootstrap.fromSnapshot</c> for the archive that has the moment.</summary>
    public async Task<JsonObject> BuildSourceAsync()
    {
        Place place = FindPlaceInStatus();
        if (EarlierArchive.Of(cluster) is not { } earlier)
        {
            if (place == Place.BeforeOwnArchive && EarlierArchive.AdviceIfUnnamed(cluster) is { } advice)
                throw new PluginException($"the moment is before the archive of {cluster.Name} begins. {advice}");
            return OfOwnArchive();
        }

        if (place == Place.OwnArchive)
            return OfOwnArchive();

        // A Job is modeled on the archiver's pod, which a hibernated cluster does not have.
        if (cluster.IsAsleep && place == Place.Unknown)
            return OfOwnArchive();
        if (cluster.IsAsleep)
        {
            run.Screen.Line(
                $"Warning: {cluster.Name} hibernates, so no Job can check that the moment is from before its " +
                "promotion. For a later moment, the new cluster would lack the writes since the promotion.",
                Tone.Warning);
            return await OfEarlierArchiveAsync(earlier, moment);
        }

        // A time before the cluster's own archive may still be after the promotion, because retention deletes the
        // oldest moments. Only that archive knows the time of the promotion, and its Job then refuses the time.
        bool needsOwnJob = place == Place.Unknown || moment.Time is not null;
        if (needsOwnJob && await IsInOwnArchiveAsync())
            return OfOwnArchive();
        return await OfEarlierArchiveAsync(earlier, await PinInEarlierArchiveAsync(earlier));
    }

    private Place FindPlaceInStatus()
    {
        if (moment is { IsLatest: true, Timeline: null })
            return Place.OwnArchive;

        // The status describes the bucket as it is now, and knows nothing about single keys.
        if (bucketAsOf is not null || moment.DeletedKey is not null)
            return Place.Unknown;
        JsonNode? current = cluster.Status.At(StatusField.Archive);
        bool allowsCurrent = moment.Timeline is null || moment.Timeline == current.Number(TimelineField.Timeline);
        if (allowsCurrent && (moment.IsLatest || moment.IsAtOrAfterStartOf(current)))
            return Place.OwnArchive;
        JsonNode?[] timelines = [current, .. cluster.Status.Items(StatusField.ArchiveEarlierTimelines)];
        return timelines.All(moment.IsBeforeStartOf) ? Place.BeforeOwnArchive : Place.Unknown;
    }

    private async Task<bool> IsInOwnArchiveAsync()
    {
        run.Screen.Line($"Looking for the moment in the archive of {cluster.Name}, in a Job.");

        // A Job that can reach the cluster waits until the archive has the latest writes. During an outage, the Job
        // must do without the cluster. It still needs the cluster's ID, or it would accept any cluster's timeline.
        SourceArchive? offline = cluster.Says(ConditionTypes.Available) ? null : SourceArchive.WrittenBy(cluster);
        ArchiveJob job = await ArchiveJob.PrepareAsync(run, "restore", offline);
        (_, JobError? error) = await DryRunAsync(job, offline is null ? [] : [$"--cluster-id={cluster.Id}"]);
        if (error is { MayBeInOlderArchive: false })
            throw new PluginException($"the Job has failed, so no cluster was created: {error}");
        return error is null;
    }

    /// <summary>Finds the moment in the old source's archive, and returns it with its timeline. The new cluster needs
    /// that timeline, because it cannot tell the old source's timelines from those of other clusters.</summary>
    private async Task<ArchiveMoment> PinInEarlierArchiveAsync(EarlierArchive earlier)
    {
        run.Screen.Line($"Looking for the moment in {earlier.Title}, in a Job.");
        (JsonNode? point, JobError? error) = await DryRunAsync(await ArchiveJob.PrepareAsync(run, "restore", earlier));
        if (error is not null)
            throw new PluginException(earlier.Explain(error));
        if (point.Text("warning") is { Length: > 0 } warning)
            run.Screen.Line($"Warning: {warning}", Tone.Warning);
        ArchiveMoment pinned = moment with { Timeline = (int?)point.Number("timeline") };
        if (moment.DeletedKey is null)
            return pinned;
        if (point.Text("warning") == "")
            run.Screen.Line(ArchiveMoment.EarlierDeletionWarning, Tone.Warning);
        return pinned with { DeletedKey = null, Revision = point.Number("revision") };
    }

    private async Task<(JsonNode? Point, JobError? Error)> DryRunAsync(ArchiveJob job, params string[] extraFlags)
    {
        List<string> flags = ["--dry-run", .. moment.Flags, .. extraFlags];
        if (bucketAsOf is not null)
            flags.Add($"--bucket-as-of={bucketAsOf}");
        (string log, JobError? error) = await job.RunAsync([.. flags], each => PointIn(each) is not null);
        return (PointIn(log), error);
    }

    private static JsonNode? PointIn(string log) =>
        log.Split('\n').Select(UndoOutput.TryParse).LastOrDefault(line => line.At("timeline") is not null);

    private JsonObject OfOwnArchive()
    {
        JsonObject source = JsonPaths.Nest(SourceField.Archive, moment.Of(cluster));
        if (cluster.ArchiveDestination.At(DestinationField.Encryption) is not null)
            source[SourceField.IdentitySecret] = cluster.IdentitySecret;
        return source;
    }

    private async Task<JsonObject> OfEarlierArchiveAsync(EarlierArchive earlier, ArchiveMoment pinned)
    {
        run.Screen.Line($"The archive of {cluster.Name} lacks the moment, so the copy starts from {earlier.Title}.");
        SourceArchive location = earlier.Location;
        JsonObject archive = pinned.Of(cluster);
        archive[MomentField.Destination] = location.Destination.DeepClone();
        archive[MomentField.Cluster] = location.Cluster;
        if (location.Namespace != cluster.Namespace)
            archive[MomentField.Namespace] = location.Namespace;
        JsonObject source = JsonPaths.Nest(SourceField.Archive, archive);

        // A standby only reads, so its destination need not say that the archive is encrypted.
        bool isEncrypted = location.Destination.At(DestinationField.Encryption) is not null;
        if (isEncrypted || await run.Kubectl.FindAsync($"secret/{location.IdentitySecret}") is not null)
            source[SourceField.IdentitySecret] = location.IdentitySecret;
        return source;
    }
}
