using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Problems;

namespace Kv.Plugin.Screens;

/// <summary>Prints manifests and data as YAML, and everything else as comments, so that the output can be saved or
/// applied.</summary>
internal sealed partial class YamlOutput(Screen screen)
{
    private const int CommentWidth = 110;

    public void Comment(string text = "")
    {
        foreach (string line in Screen.Wrap(text, CommentWidth))
            screen.Raw($"# {line}".TrimEnd());
    }

    /// <summary>Writes a command or a list item as a comment that is never wrapped.</summary>
    public void Verbatim(string text) => screen.Raw($"#   {Screen.Clean(text)}");

    /// <summary>Writes part of a manifest as a comment, because applying that part alone would remove all other
    /// fields.</summary>
    public void Fragment(JsonNode fields)
    {
        foreach (string line in LinesOf(fields))
            Verbatim(line);
    }

    public void Manifest(JsonNode manifest) => screen.Raw(string.Join('\n', LinesOf(manifest).Prepend("---")));

    public void Document(JsonNode data) => screen.Raw(string.Join('\n', LinesOf(data)));

    private static IEnumerable<string> LinesOf(JsonNode? node) => node switch
    {
        JsonObject { Count: > 0 } fields => fields.SelectMany(each => LinesOf(each.Key, each.Value)),
        JsonArray { Count: > 0 } items =>
            items.SelectMany(item => LinesOf(item).Select((line, index) => (index == 0 ? "- " : "  ") + line)),
        _ when node?.GetValueKind() == JsonValueKind.String => [Scalar(node.ToString())],
        _ => [node?.ToJsonString() ?? "null"],
    };

    private static IEnumerable<string> LinesOf(string key, JsonNode? value) =>
        value is JsonObject { Count: > 0 } or JsonArray { Count: > 0 }
            ? LinesOf(value).Select(line => $"  {line}").Prepend($"{Scalar(key)}:")
            : [$"{Scalar(key)}: {LinesOf(value).Single()}"];

    private static string Scalar(string text) =>
        PlainText().IsMatch(text) ? text : $"\"{string.Concat(text.Select(Escape))}\"";

    private static string Escape(char each) => each switch
    {
        '"' or '\\' => $"\\{each}",
        '\n' => "\\n",
        _ when PrintableText.IsUnsafe(each) || each == '\uFEFF' => $"\\u{(int)each:x4}",
        _ => each.ToString(),
    };

    /// <summary>Matches text that needs no quotes, because YAML cannot mistake it for a number, a time, a boolean or
    /// null.</summary>
    [GeneratedRegex(@"\A(?!(?i:y|n|yes|no|on|off|true|false|null)\z)[A-Za-z/][-A-Za-z0-9_./]*\z")]
    private static partial Regex PlainText();
}
