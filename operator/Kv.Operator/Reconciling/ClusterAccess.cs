using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Trust;

namespace Kv.Operator.Reconciling;

/// <summary>The operator's user name and password, and what to do if the cluster refuses the operator.</summary>
public sealed class ClusterAccess
{
    private const int KeysShownMax = 10;

    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMinutes(1);

    private string? _secretName;
    private string? _secretFault;
    private DateTimeOffset _readAt;

    /// <summary>Null if the operator uses no password, or the Secret is missing or incomplete.</summary>
    public MemberLogin? Login { get; private set; }

    public async Task RefreshAsync(
        IKubernetesClient client, ClusterLayout layout, DateTimeOffset now, CancellationToken cancellationToken)
    {
        string? name =
            GeneratedLogins.AreUsed(layout) ? GeneratedLogins.OperatorSecret(layout) : layout.Spec.Auth?.SecretName;
        if (name == _secretName && now - _readAt < ReadAgainAfter)
            return;

        V1Secret? secret = name is null
            ? null
            : await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        (_secretName, _secretFault, _readAt) = (name, name is null ? null : FaultOf(name, secret), now);
        (string user, string password) = (Text(secret, AuthSpec.UserKey), Text(secret, AuthSpec.PasswordKey));
        if (user.Length == 0 || password.Length == 0)
            Login = null;
        else if (Login?.Is(user, password) != true)
            Login = new MemberLogin(user, password);
    }

    /// <summary>Returns the message for the status. The next reconcile rereads the Secret.</summary>
    public string OnDenied(ClusterLayout layout, TlsCredentials? trust, string error)
    {
        _readAt = default;
        return $"Authentication is enabled, and the operator was denied access ({error}). {Advice(layout, trust)}";
    }

    /// <summary>Returns the advice if the etcd to be adopted refuses the operator. The next reconcile rereads the
    /// Secret.</summary>
    public string OnDeniedBySource(ClusterLayout layout)
    {
        _readAt = default;
        return layout.Spec.Auth is null
            ? "Set spec.auth.secretName to a Secret with the credentials of a root user."
            : Advice(layout, trust: null);
    }

    private static string? FaultOf(string name, V1Secret? secret)
    {
        const string Wanted = $"the keys {AuthSpec.UserKey} and {AuthSpec.PasswordKey}";
        if (secret is null)
            return $"The Secret {name} does not exist. Create it with {Wanted}.";
        string[] found = [.. (secret.Data?.Keys ?? []).Order(StringComparer.Ordinal)];
        string[] unusable = [.. new[] { AuthSpec.UserKey, AuthSpec.PasswordKey }.Where(key => Text(secret, key) == "")];
        if (unusable.Length == 0)
            return null;
        if (unusable.All(found.Contains))
            return $"The Secret {name} has an empty {string.Join(" and ", unusable)}.";
        string has = found.Length == 0 ? "no keys" : string.Join(", ", found.Take(KeysShownMax));
        string more = found.Length > KeysShownMax ? " and more" : "";
        return $"The Secret {name} must have {Wanted}, but has {has}{more}.";
    }

    private string Advice(ClusterLayout layout, TlsCredentials? trust)
    {
        if (Login is { User: var generated } && GeneratedLogins.AreUsed(layout))
        {
            return $"Add the operator's user with the password in the Secret {_secretName}: " +
                $"etcdctl user add '{generated}'; etcdctl user grant-role '{generated}' root. " +
                $"For snapshots, do the same for the user in the Secret {GeneratedLogins.SnapshotSecret(layout)}.";
        }

        if (Login is { User: var user })
        {
            return $"Check the password in the Secret {_secretName}, and give its user the root role: " +
                $"etcdctl user grant-role '{user}' root";
        }

        if (_secretFault is not null)
            return _secretFault;
        if (layout.Spec.Tls?.Client is { RequireClientCertificate: true } && trust is not null)
        {
            using var certificate = X509Certificate2.CreateFromPem(trust.Certificate);
            string name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
            return "Give the operator's certificate the root role: " +
                $"etcdctl user add '{name}' --no-password; etcdctl user grant-role '{name}' root";
        }

        return "Add a user with the root role, store its username and password in a Secret, and set " +
            "spec.auth.secretName.";
    }

    // A Secret made from a file usually ends with a line break.
    private static string Text(V1Secret? secret, string key) =>
        secret?.Data is { } data && data.TryGetValue(key, out byte[]? bytes)
            ? Encoding.UTF8.GetString(bytes).TrimEnd('\r', '\n')
            : "";
}
