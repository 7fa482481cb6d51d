using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Kv.Plugin.Kube;

/// <summary>Reads and writes JSON fields by dotted paths, such as "status.phase". A missing field reads as null or as
/// empty, so that objects of any release can be read.</summary>
internal static class JsonPaths
{
    public static JsonNode? At(this JsonNode? node, string path) =>
        path.Split('.', StringSplitOptions.RemoveEmptyEntries)
            .Aggregate(node, (each, key) => (each as JsonObject)?[key]);

    public static string Text(this JsonNode? node, string path = "") => (node.At(path) as JsonValue)?.ToString() ?? "";

    public static bool IsTrue(this JsonNode? node, string path) => node.At(path)?.GetValueKind() == JsonValueKind.True;

    public static long? Number(this JsonNode? node, string path) =>
        long.TryParse(node.Text(path), CultureInfo.InvariantCulture, out long number) ? number : null;

    public static DateTimeOffset? Time(this JsonNode? node, string path) =>
        DateTimeOffset.TryParse(node.Text(path), CultureInfo.InvariantCulture, out DateTimeOffset time) ? time : null;

    public static JsonNode[] Items(this JsonNode? node, string path) =>
        [.. (node.At(path) as JsonArray ?? []).OfType<JsonNode>()];

    public static string Name(this JsonNode? node) => node.Text("metadata.name");

    /// <summary>Builds nested objects that have the value at the given path, as a merge patch needs them.</summary>
    public static JsonObject Nest(string path, JsonNode? value) => (JsonObject)path.Split('.').Reverse()
        .Aggregate(value, (inner, key) => new JsonObject { [key] = inner })!;

    /// <summary>Sets the field at a path, and creates the objects on the way that are missing.</summary>
    public static void SetAt(this JsonNode node, string path, JsonNode? value)
    {
        string[] keys = path.Split('.');
        JsonNode parent = node;
        foreach (string key in keys[..^1])
            parent = parent[key] ??= new JsonObject();
        parent[keys[^1]] = value;
    }

    /// <summary>Removes the field at a path, if that field exists.</summary>
    public static void RemoveAt(this JsonNode? node, string path)
    {
        int dot = path.LastIndexOf('.');
        (node.At(path[..Math.Max(dot, 0)]) as JsonObject)?.Remove(path[(dot + 1)..]);
    }

    /// <summary>Builds the JSON merge patch that turns <paramref name="before"/> into
    /// <paramref name="after"/>.</summary>
    public static JsonObject PatchBetween(JsonObject before, JsonObject after)
    {
        var patch = new JsonObject();
        foreach (string key in before.Select(each => each.Key).Union(after.Select(each => each.Key)))
        {
            if (JsonNode.DeepEquals(before[key], after[key]))
                continue;
            patch[key] = before[key] is JsonObject old && after[key] is JsonObject wanted
                ? PatchBetween(old, wanted)
                : after[key]?.DeepClone();
        }

        return patch;
    }

    /// <summary>Returns a copy of the field at a path, which can become part of another object.</summary>
    public static JsonNode? Copy(this JsonNode? node, string path) => node.At(path)?.DeepClone();

    public static JsonArray CopyOf(IEnumerable<JsonNode> items) => ArrayOf(items, each => each.DeepClone());

    public static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonNode?> convert) =>
        [.. items.Select(convert)];
}
