using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;

namespace Kv.Sandbox.Json;

/// <summary>Parses YAML manifests into JSON objects.</summary>
internal static class YamlReader
{
    /// <summary>Parses all non-empty documents.</summary>
    /// <exception cref="JsonException">The YAML is invalid, or a document is not an object.</exception>
    public static IReadOnlyList<JsonObject> Read(string text)
    {
        try
        {
            return
            [
                .. KubernetesYaml.ToJson(text)
                    .Select(node => node as JsonObject ?? throw new JsonException("A document is not a mapping.")),
            ];
        }
        catch (FormatException fault)
        {
            throw new JsonException(fault.Message, fault);
        }
    }
}
