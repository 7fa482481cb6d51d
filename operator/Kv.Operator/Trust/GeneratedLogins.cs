using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Objects;

namespace Kv.Operator.Trust;

/// <summary>Passwords for the operator and for snapshot Jobs, in a cluster that has TLS but does not ask clients for
/// certificates. They grant nothing until the cluster's owner adds the users.</summary>
internal static class GeneratedLogins
{
    private const int PasswordLength = 48;

    public static bool AreUsed(ClusterLayout layout) =>
        layout.Spec is { Auth: null, Tls.Client.RequireClientCertificate: false };

    public static string OperatorSecret(ClusterLayout layout) => $"{layout.Name}-operator-login";

    public static string SnapshotSecret(ClusterLayout layout) => $"{layout.Name}-snapshot-login";

    public static async Task CreateAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (!AreUsed(layout))
            return;
        try
        {
            await CreateAsync(client, layout.OwnedMetadata(OperatorSecret(layout)), "kv-operator", cancellationToken);
            await CreateAsync(client, layout.OwnedMetadata(SnapshotSecret(layout)), "kv-snapshot", cancellationToken);
        }
        catch (KubernetesException refused) when (refused.IsForbidden)
        {
            // A quota must not block a cluster that needs no login. If it needs one, the status names the Secret.
        }
    }

    private static async Task CreateAsync(
        IKubernetesClient client, V1ObjectMeta metadata, string user, CancellationToken cancellationToken)
    {
        if (await client.GetAsync<V1Secret>(metadata.Name!, metadata.NamespaceProperty, cancellationToken) is not null)
            return;
        var data = new Dictionary<string, byte[]>
        {
            [AuthSpec.UserKey] = Encoding.UTF8.GetBytes(user),
            [AuthSpec.PasswordKey] = Encoding.UTF8.GetBytes(RandomNumberGenerator.GetHexString(PasswordLength)),
        };
        await client.CreateAsync(new V1Secret { Metadata = metadata, Type = "Opaque", Data = data }, cancellationToken);
    }
}
