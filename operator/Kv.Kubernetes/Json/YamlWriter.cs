using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Kv.Kubernetes.Json;

/// <summary>Writes JSON as readable YAML: block style, two-space indentation, and quotes only around ambiguous strings.
/// </summary>
public static partial class YamlWriter
{
    public static string Write(JsonNode node)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        var emitter = new Emitter(text, EmitterSettings.Default.WithNewLine("\n"));
        ParsingEvent[] events =
            [new StreamStart(), new DocumentStart(), .. EventsOf(node), new DocumentEnd(isImplicit: true)];
        Array.ForEach(events, emitter.Emit);
        return text.ToString();
    }

    private static ParsingEvent[] EventsOf(JsonNode? node) => node switch
    {
        JsonObject members => [new MappingStart(), .. members.SelectMany(EventsOfMember), new MappingEnd()],
        JsonArray items =>
        [
            new SequenceStart(AnchorName.Empty, TagName.Empty, isImplicit: true, SequenceStyle.Block),
            .. items.SelectMany(EventsOf), new SequenceEnd(),
        ],
        _ when node?.GetValueKind() == JsonValueKind.String => [ScalarOf(node.GetValue<string>())],
        _ => [new Scalar(node?.ToJsonString() ?? "null")],
    };

    private static ParsingEvent[] EventsOfMember(KeyValuePair<string, JsonNode?> member) =>
        [ScalarOf(member.Key), .. EventsOf(member.Value)];

    private static Scalar ScalarOf(string text)
    {
        var style = Plain().IsMatch(text) && !Ambiguous().IsMatch(text) ? ScalarStyle.Plain : ScalarStyle.DoubleQuoted;
        return new Scalar(AnchorName.Empty, TagName.Empty, text, style, isPlainImplicit: true, isQuotedImplicit: true);
    }

    /// <summary>Matches the strings that need no quotes, because they start with a letter, a slash or an underscore and
    /// contain no YAML syntax.</summary>
    [GeneratedRegex(@"^[A-Za-z_/][A-Za-z0-9_./ ,;()%+=<>*-]*(?<! )$")]
    private static partial Regex Plain();

    [GeneratedRegex(@"^(true|false|yes|no|on|off|null|y|n)$", RegexOptions.IgnoreCase)]
    private static partial Regex Ambiguous();
}
