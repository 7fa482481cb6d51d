using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Finds the objects that a spec names. It goes by the names of fields, so it also covers spec.pod, which has
/// the format of Kubernetes.</summary>
internal static class SpecReferences
{
    public const string Secret = nameof(Secret);
    public const string ConfigMap = nameof(ConfigMap);

    public static IEnumerable<(string Kind, string Name)> Of(JsonNode? spec) =>
        In(spec).Where(each => each.Name.Length > 0).Distinct();

    private static IEnumerable<(string Kind, string Name)> In(JsonNode? node) => node switch
    {
        JsonArray items => items.SelectMany(In),
        JsonObject fields => fields.SelectMany(each => InField(fields, each.Key, each.Value).Concat(In(each.Value))),
        _ => [],
    };

    private static IEnumerable<(string Kind, string Name)> InField(JsonObject parent, string key, JsonNode? value) =>
        key switch
        {
            // With another issuer, the Secret is written at each site.
            "secretName" when parent.Text("issuer") is "Operator" or "CertManager" => [],
            "secretName" or "snapshotSecretName" or "credentialsSecret" or "identitySecret" => [(Secret, value.Text())],
            "secret" or "secretRef" or "secretKeyRef" or "nodePublishSecretRef" => [(Secret, value.Text("name"))],
            "imagePullSecrets" => value.Items("").Select(each => (Secret, each.Text("name"))),
            "configMap" or "configMapRef" or "configMapKeyRef" => [(ConfigMap, value.Text("name"))],
            "issuerRef" => [(value.At("kind")?.Text() ?? "Issuer", value.Text("name"))],
            "serviceAccountName" => [("ServiceAccount", value.Text())],
            "storageClassName" => [("StorageClass", value.Text())],
            "priorityClassName" => [("PriorityClass", value.Text())],
            "claimName" => [("PersistentVolumeClaim", value.Text())],
            _ => [],
        };
}
