using System.Text.Json.Nodes;

namespace Kv.Plugin.Kube;

/// <summary>A container's environment variable that has a key of a Secret, if that exists.</summary>
internal static class SecretVariable
{
    public static JsonNode Of(string name, string secret, string key)
    {
        var reference = new JsonObject { ["name"] = secret, ["key"] = key, ["optional"] = true };
        JsonNode variable = JsonPaths.Nest("valueFrom.secretKeyRef", reference);
        variable["name"] = name;
        return variable;
    }
}
