using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Errors;
using Kv.Sandbox.ApiServer.Responses;
using Kv.Sandbox.ApiServer.Types;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Verbs;

/// <summary>Implements the scale subresource.</summary>
internal static class ScaleConverter
{
    public static JsonObject Of(ResourceType type, JsonObject value)
    {
        ScalePaths paths = type.Scale!;
        JsonObject metadata = [];
        foreach (string name in new[] { "name", "namespace", "uid", "resourceVersion", "creationTimestamp" })
            metadata[name] = value.At("metadata", name)?.DeepClone();
        JsonObject status = new() { ["replicas"] = value.Number(Split(paths.StatusReplicas)) ?? 0 };
        if (paths.Selector is not null && value.Text(Split(paths.Selector)) is { } selector)
            status["selector"] = selector;
        return new JsonObject
        {
            ["kind"] = "Scale",
            ["apiVersion"] = "autoscaling/v1",
            ["metadata"] = metadata,
            ["spec"] = new JsonObject { ["replicas"] = value.Number(Split(paths.SpecReplicas)) ?? 0 },
            ["status"] = status,
        };
    }

    /// <summary>Updates an object's desired replica count.</summary>
    /// <param name="change">Receives the current Scale.</param>
    public static JsonObject Change(ResourceType type, JsonObject value, Func<JsonObject, JsonObject> change)
    {
        JsonObject scale = change(Of(type, value));
        long replicas = scale.Number("spec", "replicas") ?? 0;
        if (replicas < 0)
        {
            throw RefusedException.Invalid(
                type, value.Text("metadata", "name") ?? "",
                [FieldError.Invalid("spec.replicas", replicas, "should be a non-negative integer")]);
        }

        string[] path = Split(type.Scale!.SpecReplicas);
        value.Ensure(path.AsSpan(..^1))[path[^1]] = replicas;
        if (scale.Text("metadata", "resourceVersion") is { Length: > 0 } version)
            value.Ensure("metadata")["resourceVersion"] = version;
        return value;
    }

    private static string[] Split(string path) => path.TrimStart('.').Split('.');
}
