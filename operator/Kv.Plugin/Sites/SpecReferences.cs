using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Finds the Secrets, ConfigMaps and other objects that a spec refers to. The search goes by the names of
/// fields at any depth, so it also covers spec.pod, which has the format of a Kubernetes pod.</summary>
internal static class SpecReferences
{
    public const string Secret = nameof(Secret);
    public const string ConfigMap = nameof(ConfigMap);

    private static readonly string[] SecretNameFields =
    [
        ClientTlsField.SecretName, AuthField.SnapshotSecretName, StoreField.CredentialsSecret,
        StandbyField.IdentitySecret,
    ];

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
            // If the operator or cert-manager issues the certificates, each site writes its own Secret.
            _ when key == ClientTlsField.SecretName && IssuesItsOwnSecret(parent) => [],
            _ when SecretNameFields.Contains(key) => [(Secret, value.Text())],
            "secret" or "secretRef" or "secretKeyRef" or "nodePublishSecretRef" => [(Secret, value.Text("name"))],
            _ when key == SpecField.ImagePullSecrets => value.Items("").Select(each => (Secret, each.Text("name"))),
            "configMap" or "configMapRef" or "configMapKeyRef" => [(ConfigMap, value.Text("name"))],
            _ when key == ClientTlsField.IssuerRef =>
                [(value.At("kind")?.Text() ?? nameof(IssuerKind.Issuer), value.Text("name"))],
            _ when key == StandbyField.ServiceAccountName => [("ServiceAccount", value.Text())],
            _ when key == StorageField.StorageClassName => [("StorageClass", value.Text())],
            "priorityClassName" => [("PriorityClass", value.Text())],
            _ when key == StoreField.ClaimName => [("PersistentVolumeClaim", value.Text())],
            _ => [],
        };

    private static bool IssuesItsOwnSecret(JsonObject tls) =>
        tls.Text(ClientTlsField.Issuer) is nameof(CertificateIssuer.Operator) or nameof(CertificateIssuer.CertManager);
}
