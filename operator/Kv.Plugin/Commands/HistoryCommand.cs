using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive history</c> in a Job. The Job's log has the changes as one JSON array, and notes as lines
/// of text.</summary>
internal static class HistoryCommand
{
    private static readonly Option<string?> Key = Text("--of", "the key");
    private static readonly Option<string?> Prefix = Text("--prefix", "instead, the prefix of the keys");
    private static readonly Option<string?> Since = Text("--since", "a time, or an age such as 2h; default: all");
    private static readonly Option<bool> Json = new("--json") { Description = "print a JSON array" };
    private static readonly Option<int> Limit = ArchiveListing.CreateLimit(100);

    public static Subcommand It { get; } = Subcommand.Of(
        "history",
        "Lists who changed a key or a prefix, and when, from the archive",
        [Cluster, Key, Prefix, Since, Limit, Json, Minutes],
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
        ArchiveListing listing = await ArchiveListing.ReadAsync(job, flags, ArchiveListing.IsJsonList);
        Show(run, listing.Lines[0]);
        return listing.ExitCode;
    }

    private static void Show(Invocation run, string list)
    {
        if (run.Of(Json))
        {
            run.Screen.Raw(list);
            return;
        }

        JsonNode[] changes = [.. JsonNode.Parse(list)!.AsArray().OfType<JsonNode>()];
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
        run.Screen.Line("To get a state back, pass its flags to kubectl kv undo or kubectl kv restore.");
    }
}
