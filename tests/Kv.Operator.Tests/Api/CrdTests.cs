using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Api;

[Quick(ReadsSource = true)]
public sealed class CrdTests
{
    private const string Rewrite = "KV_REWRITE";

    public static TheoryData<string> Files => [.. CrdFiles.All().Select(file => file.Name)];

    [Theory]
    [MemberData(nameof(Files))]
    public void CRD_files_are_up_to_date(string name)
    {
        string path = Path.Combine(Folder(), name);
        string text = CrdFiles.All().Single(file => file.Name == name).Text;
        if (Environment.GetEnvironmentVariable(Rewrite) == "1")
            File.WriteAllText(path, text);
        Assert.True(File.ReadAllText(path) == text, $"{name} is out of date; run with {Rewrite}=1 to regenerate it.");
    }

    [Theory]
    [MemberData(nameof(Files))]
    public void CRD_files_parse_back_to_their_definitions(string name)
    {
        JsonNode read = Assert.Single(KubernetesYaml.ToJson(File.ReadAllText(Path.Combine(Folder(), name))));
        V1CustomResourceDefinition meant =
            CrdFiles.Definitions.Single(each => each.Metadata.Name!.StartsWith(name[..^5], StringComparison.Ordinal));
        JsonObject expected = KubernetesJson.SerializeToNode(meant).AsObject();
        expected.Remove("status");

        // The YAML reader infers number types from their form, so compare as text to distinguish 1.0 from 1.
        Assert.Equal(expected.ToJsonString(), read.ToJsonString());
    }

    [Fact]
    public void Every_list_and_string_in_a_spec_has_a_maximum_size()
    {
        string[] unbounded =
            [.. CrdFiles.Definitions.SelectMany(each => Unbounded(each.Spec.Names.Kind, SpecOf(each)))];
        Assert.Empty(unbounded);
    }

    [Fact]
    public void A_minimal_spec_gets_defaults()
    {
        V1KvCluster cluster = KubernetesYaml.Deserialize<V1KvCluster>(
            """
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: demo }
            spec: { replicas: 3, storage: { size: 1Gi } }
            """);

        Assert.Equal(VolumeRetention.Retain, cluster.Spec.Storage.Retention.WhenDeleted);
        Assert.Null(cluster.Spec.Tls);
    }

    private static V1JSONSchemaProps SpecOf(V1CustomResourceDefinition definition) =>
        definition.Spec.Versions!.Single().Schema!.OpenAPIV3Schema!.Properties!["spec"];

    private static IEnumerable<string> Unbounded(string path, V1JSONSchemaProps schema)
    {
        if (schema.Type == "array" && schema.MaxItems is null && !IsKubernetesOwn(path))
            yield return path;
        if (schema is { Type: "string", MaxLength: null, EnumProperty: null } && !IsKubernetesOwn(path))
            yield return path;

        IDictionary<string, V1JSONSchemaProps>? properties = schema.Properties;
        foreach ((string name, V1JSONSchemaProps below) in properties ?? new Dictionary<string, V1JSONSchemaProps>())
        {
            foreach (string found in Unbounded($"{path}.{name}", below))
                yield return found;
        }
    }

    /// <summary>Fields that are copied into pods are validated there.</summary>
    private static bool IsKubernetesOwn(string path) => path.Contains(".resources.", StringComparison.Ordinal);

    private static string Folder([CallerFilePath] string test = "") =>
        Path.Combine(Path.GetDirectoryName(test)!, "..", "..", "..", "crds");
}
