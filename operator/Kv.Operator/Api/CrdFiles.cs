using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Json;

namespace Kv.Operator.Api;

/// <summary>Generates the files in <c>crds/</c>. A test checks that they are up to date.</summary>
public static class CrdFiles
{
    public static IReadOnlyList<V1CustomResourceDefinition> Definitions { get; } =
        [CrdGenerator.Of<V1KvCluster>(), CrdGenerator.Of<V1KvSnapshot>()];

    /// <summary>File names and contents.</summary>
    public static IEnumerable<(string Name, string Text)> All() => Definitions.Select(definition =>
        ($"{definition.Metadata.Name!.Split('.')[0]}.yaml", ToYaml(definition)));

    private static string ToYaml(V1CustomResourceDefinition definition)
    {
        var json = KubernetesJson.SerializeToNode(definition).AsObject();
        json.Remove("status");
        return YamlWriter.Write(json);
    }
}
