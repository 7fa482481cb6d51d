using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive history</c> in a Job. The Job's log has the changes as one JSON array, and notes as lines
/// of text. For a promoted cluster, a second Job reads the old source's archive, and the two lists are merged.
/// </summary>
internal static class HistoryCommand
{
    private static readonly Option<string?> Key = Text("--of", "the key");
    private static readonly Option<string?> Prefix = Text("--prefix", "instead, the prefix of the keys");
    private static readonly Option<string?> Since = Text("--since", "a time, or an age such as 2h; default: all");
    private static readonly Option<int> Limit = ArchiveListing.CreateLimit(100);

    public static Subcommand It { get; } = Subcommand.Of(
        "history",
        "Lists who changed a key or a prefix, and when, from the archive",
        [Cluster, Key, Prefix, Since, Limit, Output, Json, Minutes],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        string[] selections = [.. new[] { run.Of(Key), run.Of(Prefix) }.OfType<string>()];
        if (selections.Length != 1 || selections[0] == "")
            throw new PluginException("name either a key with --of, or a --prefix");
        string[] flags =
        [
            run.Of(Key) is { } key ? $"--of={key}" : $"--prefix={run.Of(Prefix)}",
            ArchiveListing.LimitFlag(run.Of(Limit)), "--write-out=json",
            .. run.Of(Since) is { } since ? [$"--since={since}"] : Array.Empty<string>(),
        ];
        ArchiveJob job = await ArchiveJob.PrepareAsync(run, "history");
        ArchiveListing own = await ArchiveListing.ReadAsync(job, flags, ArchiveListing.IsJsonList);
        bool needsEarlier = !IsCoveredByOwnArchive(run, job.Cluster, ChangesIn(own));
        if (needsEarlier && EarlierArchive.Of(job.Cluster) is { } earlier)
            return await ShowWithEarlierAsync(run, own, earlier, flags);
        if (needsEarlier && EarlierArchive.AdviceIfUnnamed(job.Cluster) is { } advice)
            Screen.Note($"{advice}.");
        Show(run, ChangesIn(own));
        return own.ExitCode;
    }

    /// <summary>Whether the timeline that the cluster is writing has all changes that the user has asked for, so that
    /// no older archive can add one.</summary>
    private static bool IsCoveredByOwnArchive(Invocation run, ClusterView cluster, JsonNode[] changes)
    {
        JsonNode? current = cluster.Status.At(StatusField.Archive);
        long? number = current.Number(TimelineField.Timeline);
        if (changes.Count(each => each.Number("timeline") == number) >= run.Of(Limit))
            return true;
        string? since = ArchiveMoment.ParseTime(run.Of(Since) ?? "");
        return new ArchiveMoment(since, null, null, null).IsAtOrAfterStartOf(current);
    }

    private static async Task<int> ShowWithEarlierAsync(
        Invocation run, ArchiveListing own, EarlierArchive earlier, string[] flags)
    {
        ArchiveListing older;
        try
        {
            ArchiveJob job = await ArchiveJob.PrepareAsync(run, "history", earlier);
            older = await ArchiveListing.ReadAsync(job, flags, ArchiveListing.IsJsonList, earlier);
        }
        catch (PluginException exception)
        {
            // The changes since the promotion are useful even if the old source's bucket was lost with its site.
            Show(run, ChangesIn(own));
            throw new PluginException($"the list may be incomplete, because {exception.Message}");
        }

        if (earlier.Cluster.Revision is null)
        {
            Screen.Note(
                "The revision of the promotion is not recorded. If the promotion was forced, the list may include " +
                $"writes of the old source that never reached {run.Name}.");
        }

        JsonNode[] all = [.. MergeByTime(ChangesIn(older), ChangesIn(own))];
        if (all.Length - run.Of(Limit) is > 0 and var omitted)
            Screen.Note($"{omitted} more changes are not listed. Raise --limit to see them.");
        Show(run, [.. all.TakeLast(run.Of(Limit))]);
        return Math.Max(own.ExitCode, older.ExitCode);
    }

    /// <summary>Merges two lists, and keeps the order within each. One list cannot simply follow the other, because
    /// after a switchover and back, the cluster's own archive has changes before and after those of the old source.
    /// </summary>
    private static IEnumerable<JsonNode> MergeByTime(JsonNode[] older, JsonNode[] own)
    {
        var waiting = new Queue<JsonNode>(older);
        foreach (JsonNode change in own)
        {
            while (waiting.TryPeek(out JsonNode? next) && next.Time("time") <= change.Time("time"))
                yield return waiting.Dequeue();
            yield return change;
        }

        foreach (JsonNode change in waiting)
            yield return change;
    }

    private static JsonNode[] ChangesIn(ArchiveListing listing) => JsonNode.Parse(listing.Lines[0]).Items("");

    private static void Show(Invocation run, JsonNode[] changes)
    {
        if (run.WantsData)
        {
            run.WriteData(JsonPaths.CopyOf(changes));
            return;
        }

        if (changes.Length == 0)
        {
            run.Screen.Line("The archive has no such changes.");
            return;
        }

        run.Screen.Table(
            ["TIME", "REVISION", "USER", "OPERATION", "KEY", "STATE BEFORE"],
            changes.Select(each => (
                new[]
                {
                    each.Text("time"), each.Text("revision"), each.Text("user") is { Length: > 0 } user ? user : "-",
                    each.Text("operation"), each.Text("key"),
                    $"--timeline={each.Text("timeline")} --to={each.Text("revisionBefore")}",
                },
                Tone.Plain)),
            keepsAllColumns: true);
        string keys = Kubectl.Quote($"--prefix={run.Of(Key) ?? run.Of(Prefix)}");

        // As a prefix alone, a key would also select every longer key.
        if (run.Of(Key) is { } key)
            keys += $" {Kubectl.Quote($"--match=^{Regex.Escape(key)}$")}";
        run.Screen.Line("To get a state back, add its flags to the first command, or for all keys to the second:");
        run.Screen.Command($"kubectl kv undo {run.Change.Title} {keys}");
        run.Screen.Command($"kubectl kv restore {run.Change.Title}");
    }
}
