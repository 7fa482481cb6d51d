using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive lost-writes</c> in a Job, on the archive of the cluster that a promotion has replaced.
/// </summary>
internal static class LostWritesCommand
{
    private static readonly Option<int> Limit = ArchiveListing.CreateLimit(1000);

    private static readonly Option<string?> Source =
        Invocation.Text("--cluster-id", "the ID of the old source; default: the one that was replaced last");

    private static readonly Option<string?> After =
        Invocation.Text("--after-revision", "the last revision that the new site has; default: that of the promotion");

    public static Subcommand It { get; } = Subcommand.Of(
        "lost-writes",
        "Lists the writes of the old source that a promoted cluster lacks",
        [Invocation.Cluster, Limit, Invocation.Output, Invocation.Json, Source, After, Invocation.Minutes],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        string limit = ArchiveListing.LimitFlag(run.Of(Limit));
        ClusterView cluster = await run.Change.ReadAsync();
        ArchiveJob job = await ArchiveJob.PrepareAsync(run, "lost-writes", ArchiveOf(cluster));

        // Only the JSON output includes the keys' values.
        string[] flags = [limit, $"--write-out={(run.WantsData ? "json" : "table")}", .. PointOf(run, cluster)];
        ArchiveListing listing =
            await ArchiveListing.ReadAsync(job, flags, run.WantsData ? ArchiveListing.IsJsonList : IsOfTable);
        if (run.WantsData)
            run.WriteData(JsonNode.Parse(listing.Lines[0])!);
        else
            Array.ForEach(listing.Lines, line => run.Screen.Raw(WithPluginFlags(Screen.Clean(line))));
        return listing.ExitCode;
    }

    /// <summary>Fills a row's last column, which has kv-node's flags for the state before the change, with the plugin's
    /// flags for that state. The row keeps its width.</summary>
    private static string WithPluginFlags(string row)
    {
        string[] cells = row.Split('│');
        if (cells is not [_, _, var timeline, var revision, .., var flags, _] ||
            !long.TryParse(revision, CultureInfo.InvariantCulture, out long changed))
        {
            return row;
        }

        cells[^2] = $"--timeline={timeline.Trim()} --to={changed - 1} ".PadLeft(flags.Length);
        return string.Join('│', cells);
    }

    private static bool IsOfTable(string line) => line is ['┌' or '│' or '├' or '└', ..];

    private static SourceArchive ArchiveOf(ClusterView cluster)
    {
        if (cluster.Id == "" || (cluster.IsReplaced && cluster.IsAsleep))
        {
            throw new PluginException(
                $"{cluster.Arguments} does not serve. Run this command at the site that was promoted, where it reads " +
                "the old source's archive");
        }

        // A replaced cluster reads its own archive. This case comes first, because such a cluster may once have been a
        // standby itself, and may still have the spec.standby from that time.
        if (cluster.IsReplaced && cluster.ArchiveDestination is not null)
            return SourceArchive.WrittenBy(cluster);
        return cluster.Spec.At(SpecField.Standby) is not null
            ? SourceArchive.FollowedBy(cluster)
            : throw new PluginException(
                $"{cluster.Arguments} has no spec.standby, which names the old source's archive. If this is the " +
                "promoted cluster, add that field again: it has no effect on a cluster that serves");
    }

    /// <summary>Returns the Job's flags that name the old source and the revision of the promotion. The Job can read
    /// that revision from the notice in the source's archive, but the notice may not be written yet. So a promoted
    /// cluster passes the revision from its own status.</summary>
    private static IEnumerable<string> PointOf(Invocation run, ClusterView cluster)
    {
        string known = cluster.IsReplaced ? cluster.Id : cluster.Status.Text(StatusField.StandbySourceId);
        string id = run.Of(Source) ?? known;
        string unmarked = id == known && !cluster.IsReplaced ? cluster.Status.Text(StatusField.StandbyRevision) : "";
        string[] flags = [$"--cluster-id={id}", $"--after-revision={run.Of(After) ?? unmarked}"];
        return flags.Where(flag => !flag.EndsWith('='));
    }
}
