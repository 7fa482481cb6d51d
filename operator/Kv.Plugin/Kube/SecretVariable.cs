using System.Text.Json.Nodes;

namespace Kv.Plugin.Kube;

/// <summary>Builds a container's environment variable whose value comes from a Secret. The reference is optional, so
/// the container also starts if the Secret or its key is missing.</summary>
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
