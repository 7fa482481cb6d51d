using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Credentials;

/// <summary>Generates the passwords of the operator and of snapshot Jobs. With <c>spec.auth.enabled</c>, the operator
/// also creates the etcd users. Without it, passwords are generated only if the cluster has TLS but requires no client
/// certificates, and they grant nothing until the cluster's owner creates the users.</summary>
internal static class GeneratedLogins
{
    public const string Root = "root";

    private const int PasswordLength = 48;

    public static bool AreUsed(ClusterLayout layout) => layout.Spec.Auth?.SecretName is null &&
        (layout.IsAuthManaged || layout.Tls?.Client is { RequireClientCertificate: false });

    public static string OperatorSecret(ClusterLayout layout) => $"{layout.Name}-operator-login";

    public static string SnapshotSecret(ClusterLayout layout) => $"{layout.Name}-snapshot-login";

    public static string RootSecret(ClusterLayout layout) => $"{layout.Name}-root-login";

    public static string[] Secrets(ClusterLayout layout) =>
        [OperatorSecret(layout), SnapshotSecret(layout), RootSecret(layout)];

    public static string NewPassword() => RandomNumberGenerator.GetHexString(PasswordLength);

    public static bool IsGenerated(string password) =>
        password.Length == PasswordLength && password.All(char.IsAsciiHexDigit);

    /// <summary>Creates the missing Secrets, if the cluster uses generated passwords.</summary>
    public static async Task CreateAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken cancellationToken)
    {
        if (!AreUsed(layout))
            return;

        // If client certificates identify users, the password logins get other names. kv-operator and kv-snapshot may
        // then already exist as etcd users without a password, and such users can never get a password.
        string suffix = layout.Tls?.Client is { RequireClientCertificate: true } ? "-login" : "";
        try
        {
            await CreateAsync(client, layout, OperatorSecret(layout), $"kv-operator{suffix}", cancellationToken);
            await CreateAsync(client, layout, SnapshotSecret(layout), $"kv-snapshot{suffix}", cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            // The refusal is ignored, because a quota on Secrets must not block a cluster that needs no login. If the
            // cluster does need a login, its status names the missing Secret.
        }
    }

    /// <summary>Creates a Secret with the user's name and a new random password, unless the Secret exists.</summary>
    /// <returns>The new Secret, or the existing Secret unchanged.</returns>
    /// <exception cref="BlockedException">A Secret with this name exists and belongs to a KvUser.</exception>
    public static Task<V1Secret> CreateAsync(
        IKubernetesClient client, ClusterLayout layout, string name, string user, CancellationToken token) =>
        CreateAsync(client, layout.OwnedMetadata(name), user, token);

    /// <summary>Creates such a Secret with the given metadata.</summary>
    public static async Task<V1Secret> CreateAsync(
        IKubernetesClient client, V1ObjectMeta metadata, string user, CancellationToken token)
    {
        V1Secret? existing = await client.GetAsync<V1Secret>(metadata.Name, metadata.NamespaceProperty, token);
        UserSecretGuard.Refuse(existing);
        if (existing is not null)
            return existing;
        var data = new Dictionary<string, byte[]>
        {
            [AuthSpec.DefaultUsernameKey] = Encoding.UTF8.GetBytes(user),
            [AuthSpec.DefaultPasswordKey] = Encoding.UTF8.GetBytes(NewPassword()),
        };
        return await client.CreateAsync(new V1Secret { Metadata = metadata, Type = "Opaque", Data = data }, token);
    }
}
