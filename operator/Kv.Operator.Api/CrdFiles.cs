using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Json;

namespace Kv.Operator.Api;

/// <summary>Generates the files in <c>crds/</c>. A test checks that they are up to date.</summary>
public static class CrdFiles
{
    public static IReadOnlyList<V1CustomResourceDefinition> Definitions { get; } =
    [
        Unobserved(MemberRules.AddTo(CrdGenerator.Of<V1KvCluster>())), Unobserved(CrdGenerator.Of<V1KvSnapshot>()),
        Unobserved(CrdGenerator.Of<V1KvUser>()),
        Unobserved(CrdGenerator.Of<V1KvRestore>()),
    ];

    /// <summary>Returns the name and the YAML text of each CRD file.</summary>
    public static IEnumerable<(string Name, string Text)> All() => Definitions.Select(definition =>
        ($"{definition.Metadata.Name!.Split('.')[0]}.yaml", ToYaml(definition)));

    /// <summary>Gives a kind's status the default observedGeneration 0. Helm and Flux consider an object without a
    /// status ready, but with this default they wait until the operator has seen the object.</summary>
    private static V1CustomResourceDefinition Unobserved(V1CustomResourceDefinition definition)
    {
        definition.Spec.Versions!.Single().Schema!.OpenAPIV3Schema!.Properties!["status"].DefaultProperty =
            new JsonObject { ["observedGeneration"] = 0 };
        return definition;
    }

    private static string ToYaml(V1CustomResourceDefinition definition)
    {
        var json = KubernetesJson.SerializeToNode(definition).AsObject();
        json.Remove("status");
        return YamlWriter.Write(json);
    }
}
