using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive history</c> in a Job. Its log has notes as text, and the changes as one JSON array.
/// </summary>
internal static class HistoryCommand
{
    // The result must fit in the pod's log. The kubelet keeps 10 MiB of it.
    private const int ChangesMax = 5000;

    private static readonly Option<string?> Key = Text("--of", "the key");
    private static readonly Option<string?> Prefix = Text("--prefix", "instead, the prefix of the keys");
    private static readonly Option<string?> Since = Text("--since", "a time, or an age such as 2h; default: all");
    private static readonly Option<bool> Json = new("--json") { Description = "print a JSON array" };

    private static readonly Option<int> Limit = new("--limit")
    {
        Description = "list the newest so many",
        DefaultValueFactory = _ => 100,
    };

    public static Subcommand It { get; } = Subcommand.Of(
        "history",
        "Lists who changed a key or a prefix, and when, from the archive",
        [Cluster, Key, Prefix, Since, Limit, Json, Minutes],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        if ((run.Of(Key) is null) == (run.Of(Prefix) is null) || run.Of(Key) is "" || run.Of(Prefix) is "")
            throw new PluginException("name either a key with --of, or a --prefix");
        if (run.Of(Limit) is < 1 or > ChangesMax)
            throw new PluginException($"--limit must be from 1 to {ChangesMax}");
        string[] flags =
        [
            run.Of(Key) is { } key ? $"--of={key}" : $"--prefix={run.Of(Prefix)}", $"--limit={run.Of(Limit)}",
            "--write-out=json", .. run.Of(Since) is { } since ? [$"--since={since}"] : Array.Empty<string>(),
        ];
        ArchiveJob job = await ArchiveJob.PrepareAsync(run, "history");
        await Console.Error.WriteLineAsync("Replaying the archive in a Job.");
        (string log, string? failure) = await job.RunAsync(flags, each => LinesOf(each).Any(IsList));
        if (failure is not null)
        {
            throw new PluginException(failure.Contains("\"history\"", StringComparison.Ordinal)
                ? $"the image of {run.Name} has no history command. Upgrade the cluster"
                : $"the Job has failed: {failure}");
        }

        string[] notes = [.. LinesOf(log).Where(each => !IsList(each))];
        foreach (string note in notes)
            await Console.Error.WriteLineAsync(note);
        Show(run, LinesOf(log).First(IsList));
        return notes.Any(each => each.StartsWith("Error:", StringComparison.Ordinal)) ? 1 : 0;
    }

    private static string[] LinesOf(string log) =>
        log.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static bool IsList(string line) => line is ['[', .., ']'];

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
