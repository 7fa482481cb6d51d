using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Kv.Kubernetes.Json;

/// <summary>Converts YAML to JSON; the API uses only the JSON-compatible subset. Unquoted numbers, booleans and null
/// keep their type. All other scalars are strings.</summary>
public static class KubernetesYaml
{
    /// <summary>The most nodes in a document, because YAML aliases can turn a short input into a huge document.
    /// </summary>
    private const int NodesMax = 200_000;

    /// <summary>Converts all non-empty documents.</summary>
    /// <exception cref="FormatException">The YAML is invalid; the message gives the position.</exception>
    public static IReadOnlyList<JsonNode> ToJson(string yaml)
    {
        try
        {
            var stream = new YamlStream();
            stream.Load(new StringReader(yaml));
            int left = NodesMax;
            return [.. stream.Documents.Select(document => Convert(document.RootNode, ref left)).OfType<JsonNode>()];
        }
        catch (YamlException exception)
        {
            string finding = exception.InnerException?.Message ?? exception.Message;
            throw new FormatException($"Line {exception.Start.Line}: {finding}", exception);
        }
    }

    /// <summary>Deserializes a single YAML document.</summary>
    /// <exception cref="FormatException">The YAML is invalid or does not match the type.</exception>
    public static T Deserialize<T>(string yaml, JsonSerializerOptions? options = null)
    {
        if (ToJson(yaml) is not [var document])
            throw new FormatException("Exactly one YAML document was expected.");

        try
        {
            return document.Deserialize<T>(options ?? KubernetesJson.Options)
                ?? throw new FormatException($"Expected {typeof(T).Name}, got null.");
        }
        catch (JsonException exception)
        {
            throw new FormatException(exception.Message, exception);
        }
    }

    private static JsonNode? Convert(YamlNode node, ref int left)
    {
        if (--left < 0)
            throw new FormatException($"The YAML has more than {NodesMax} values after expanding aliases.");

        switch (node)
        {
            case YamlMappingNode mapping:
                var members = new JsonObject();
                foreach ((var key, var value) in mapping.Children)
                {
                    string name = (key as YamlScalarNode)?.Value ?? throw new FormatException("Keys must be strings.");
                    members[name] = Convert(value, ref left);
                }

                return members;
            case YamlSequenceNode sequence:
                var items = new JsonArray();
                foreach (var item in sequence.Children)
                    items.Add(Convert(item, ref left));
                return items;
            case YamlScalarNode scalar:
                return ConvertScalar(scalar);
            default:
                throw new FormatException($"Line {node.Start.Line}: unexpected {node.NodeType}.");
        }
    }

    private static JsonValue? ConvertScalar(YamlScalarNode scalar)
    {
        string text = scalar.Value ?? "";
        if (scalar.Style != ScalarStyle.Plain)
            return JsonValue.Create(text);

        return text switch
        {
            "" or "~" or "null" or "Null" or "NULL" => null,
            "true" or "True" or "TRUE" => JsonValue.Create(value: true),
            "false" or "False" or "FALSE" => JsonValue.Create(value: false),
            _ when IsNumber(text, out long whole) => JsonValue.Create(whole),
            _ when IsNumber(text, out double real) => JsonValue.Create(real),
            _ => JsonValue.Create(text),
        };
    }

    private static bool IsNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private static bool IsNumber(string text, out double number)
    {
        number = 0;

        // Values such as "Infinity" stay strings, because JSON has no number for them.
        bool beginsLikeNumber = char.IsAsciiDigit(text[0]) || text[0] is '-' or '+' or '.';
        return beginsLikeNumber
            && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out number)
            && double.IsFinite(number);
    }
}
