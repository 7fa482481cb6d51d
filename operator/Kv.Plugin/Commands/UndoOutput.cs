using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Commands;

/// <summary>Parses the log of a Job that ran <c>archive undo</c>. The log consists of lines of JSON.</summary>
internal sealed class UndoOutput
{
    /// <summary>The environment variable that makes <c>archive undo</c> print JSON lines if it is set to
    /// json.</summary>
    public const string FormatVariable = "KV_UNDO_OUTPUT";

    private readonly JsonNode? _summary;

    public UndoOutput(string log)
    {
        string[] lines = log.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        JsonNode?[] parsed = [.. lines.Select(TryParse)];
        Point = parsed.Select(each => each.At("point")).OfType<JsonNode>().FirstOrDefault();
        Lines = [.. parsed.Select(TextOf).Where(line => line != "")];
        _summary = parsed.LastOrDefault(each => each.At("counts") is JsonObject);
        OtherText = string.Join(' ', lines.Where((_, index) => parsed[index] is null).TakeLast(3));
    }

    /// <summary>The moment in the archive to which the keys are reverted.</summary>
    public JsonNode? Point { get; }

    /// <summary>What the undo does with each key, or with the objects of a namespace. A key is escaped as in a Go
    /// string.</summary>
    public IReadOnlyList<string> Lines { get; }

    /// <summary>The last three lines that are not results, such as an error message.</summary>
    public string OtherText { get; }

    /// <summary>Whether the log has the closing summary. The summary is missing if the command failed.</summary>
    public bool IsComplete => _summary is not null;

    /// <summary>The cluster's revision with which the archive was compared when the changes were listed.</summary>
    public long? ComparedRevision => _summary.Number("comparedRevision");

    /// <summary>The number of keys for each action, as text such as "2 create, 1 delete".</summary>
    public string Counts => string.Join(", ", (_summary.At("counts") as JsonObject ?? [])
        .Select(each => $"{each.Value} {each.Key}").DefaultIfEmpty("no key differs"));

    public bool Has(params string[] actions) => actions.Any(action => _summary.Number($"counts.{action}") > 0);

    /// <summary>Returns null if the text is not a JSON object.</summary>
    public static JsonNode? TryParse(string text)
    {
        try
        {
            return text.StartsWith('{') ? JsonNode.Parse(text) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string TextOf(JsonNode? line) => (line.Text("action"), line.Text("note")) switch
    {
        ("", _) => line.Text("text"),
        (var action, "") => $"{action} \"{line.Text("key")}\"",
        var (action, note) => $"{action} \"{line.Text("key")}\": {note}",
    };
}
