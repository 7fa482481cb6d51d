using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Reports;

/// <summary>Removes from objects and logs everything that may contain a stored key, a stored value or a
/// secret.</summary>
/// <param name="image">The members' image. The arguments of containers with any other image are removed.</param>
internal sealed partial class Redaction(string image)
{
    private const string Removed = "(removed)";

    private static readonly JsonSerializerOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static readonly JsonSerializerOptions Indented = new(Readable) { WriteIndented = true };

    public string OfObjects(JsonNode objects) => Clean(objects, "")!.ToJsonString(Indented);

    /// <summary>Removes from a page of metrics the series whose labels contain parts of keys, user names or client
    /// addresses.</summary>
    public static string OfMetrics(string page) => string.Join('\n', page.Split('\n').Where(line =>
        !line.StartsWith("kv_node_prefix_", StringComparison.Ordinal)
        && !line.StartsWith("kv_node_quota_", StringComparison.Ordinal)
        && !line.StartsWith("kv_node_caller_", StringComparison.Ordinal)));

    /// <summary>Redacts a member's log. Each JSON line keeps its numbers and booleans, and the texts of the fields that
    /// are known to be harmless.</summary>
    public static string OfLog(string log) => string.Join('\n', log.Split('\n').Select(OfLogLine));

    public static string OfText(string text)
    {
        text = KeyArgument().Replace(text, $"$1{Removed}");
        text = UrlSecrets().Replace(text, Removed);
        return NamesKey().IsMatch(text) ? Quoted().Replace(text, Removed) : text;
    }

    private static string OfLogLine(string line)
    {
        int start = line.IndexOf('{');
        if (start < 0)
            return OfText(line);
        try
        {
            var fields = new JsonObject();
            using var document = JsonDocument.Parse(line.AsMemory(start));
            foreach (JsonProperty field in document.RootElement.EnumerateObject())
            {
                fields[field.Name] = field.Value.ValueKind switch
                {
                    JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False =>
                        JsonNode.Parse(field.Value.GetRawText()),
                    _ => HarmlessField().IsMatch(field.Name) ? OfText(field.Value.ToString()) : Removed,
                };
            }

            return OfText(line[..start]) + fields.ToJsonString(Readable);
        }
        catch (JsonException)
        {
            return OfText(line[..start]) + Removed;
        }
    }

    private JsonNode? Clean(JsonNode? node, string field)
    {
        if (node is JsonArray items)
            return new JsonArray([.. items.Select(each => Clean(each, field))]);
        if (node is not JsonObject entries)
            return node?.GetValueKind() == JsonValueKind.String ? OfText(node.Text()) : node?.DeepClone();

        var kept = new JsonObject();
        foreach ((string name, JsonNode? value) in entries.Where(each => each.Key != "managedFields"))
        {
            bool isPrivate = (field, name) switch
            {
                ("env" or "httpHeaders", "value") or ("exec", _) => true,
                _ when name == MomentField.BeforeDeletionOf => true,
                _ when IsCopyOfSpec(field, name) => true,
                ("annotations", _) => !name.StartsWith($"{Names.Group}/", StringComparison.Ordinal),
                (_, "args" or "command") => entries.Text("image") != image,
                _ => false,
            };
            kept[name] = isPrivate ? Removed : Clean(value, name);
        }

        return kept;
    }

    /// <summary>Whether a field of the status holds parts of the spec as one text, which cannot be cleaned field by
    /// field.</summary>
    private static bool IsCopyOfSpec(string parent, string name)
    {
        string path = $"{parent}.{name}";
        return path == StatusField.SettingsLastValid || path == $"{SettingsField.Templates}.{TemplateField.Spec}";
    }

    [GeneratedRegex(@"(before-deletion-of=|--prefix=|--match=|--[-\w]*(?:password|token|secret)=).*")]
    private static partial Regex KeyArgument();

    /// <summary>Matches the login and the query within a URL, because both can contain credentials.</summary>
    [GeneratedRegex(@"(?<=://)[^/\s]+(?=@)|(?<=://[^\s?]+\?)\S+")]
    private static partial Regex UrlSecrets();

    [GeneratedRegex(@"\b(key|prefix|delet)", RegexOptions.IgnoreCase)]
    private static partial Regex NamesKey();

    /// <summary>Matches from the first quotation mark to the last, because a quoted key may itself contain a quotation
    /// mark.</summary>
    [GeneratedRegex("\".*\"|(?<!\\w)'.*'", RegexOptions.Singleline)]
    private static partial Regex Quoted();

    [GeneratedRegex(
        "^(level|ts|caller|msg|error|reason|took|release|stacktrace|path|name|role|state|direction|from|to|alarm)$|" +
        "(^|[- ])(id|urls?|version|duration|interval|timeout|time|spent|size|dir|addr|address|remote|type)$")]
    private static partial Regex HarmlessField();
}
