using System.Security.Cryptography.X509Certificates;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Holds the user name and password with which the operator logs in to one cluster, and gives the advice for
/// the status if the cluster denies the operator access.</summary>
public sealed class OperatorLogin
{
    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMinutes(1);

    private LoginSecret? _secret;
    private string? _secretProblem;
    private string? _clusterId;
    private DateTimeOffset _readAt;
    private (string User, string Password)? _former;

    /// <summary>The login for calls to the members; null if the operator uses no password, or if the Secret is missing
    /// or incomplete.</summary>
    public MemberLogin? Login { get; private set; }

    /// <summary>Reads the operator's user name and password from their Secret, if the spec names another Secret than
    /// before, or if it is time to check the Secret for changes.</summary>
    public async Task RefreshAsync(
        IKubernetesClient client, ClusterLayout layout, DateTimeOffset now, CancellationToken cancellationToken)
    {
        // A restore gives the cluster a new ID and a new log. etcd's simple tokens name an index of the log, and the
        // restored cluster would wait for that index instead of refusing an old token.
        string? clusterId = layout.Cluster.Status?.ClusterId;
        if (clusterId != _clusterId)
            Login?.ForgetToken();
        _clusterId = clusterId;

        var wanted = LoginSecret.OfOperator(layout);

        // If the operator manages authentication, it generates the Secret itself, and looks for it in every pass until
        // it exists.
        bool awaitsGeneratedSecret = layout.IsAuthManaged && Login is null;
        DateTimeOffset due = layout.Defaults.Pace.NextRead(layout.Uid, _readAt, ReadAgainAfter);
        if (wanted == _secret && now < due && !awaitsGeneratedSecret)
            return;

        V1Secret? secret = wanted is null
            ? null
            : await client.GetAsync<V1Secret>(wanted.Name, layout.Namespace, cancellationToken);
        _secret = wanted;
        _secretProblem = wanted?.ProblemOf(secret);
        _readAt = now;
        (string User, string Password)? read = wanted?.Read(secret);
        if (read != Login?.Credentials)
        {
            _former = Login?.LastAccepted ?? _former;
            Login = read is { } credentials ? new MemberLogin(credentials.User, credentials.Password) : null;
        }

        if (Login is null || !layout.IsAuthManaged)
            return;

        // After a change of the Secret, the cluster does not know the new password yet. The operator then logs in with
        // its former password or as root, and gives its own user the new password.
        var root = new LoginSecret(GeneratedLogins.RootSecret(layout));
        V1Secret? rootSecret = await client.GetAsync<V1Secret>(root.Name, layout.Namespace, cancellationToken);
        Login.Spares = [.. new[] { _former, root.Read(rootSecret) }.OfType<(string, string)>()];
    }

    /// <summary>Notes that the cluster has denied the operator access, so that the next pass reads the Secret again.
    /// Returns the message for the status, with advice.</summary>
    /// <param name="trust">The TLS credentials with which the operator connected; null if it has none. The advice may
    /// name the user in their client certificate.</param>
    public string OnDenied(ClusterLayout layout, TlsCredentials? trust, string error)
    {
        _readAt = default;
        return $"Authentication is enabled, and the operator was denied access ({error}). {Advice(layout, trust)}";
    }

    /// <summary>Notes that the etcd cluster which is to be adopted has denied the operator access, so that the next
    /// pass reads the Secret again. Returns the advice for the status.</summary>
    public string OnDeniedBySource(ClusterLayout layout)
    {
        _readAt = default;
        return layout.Spec.Auth?.SecretName is null
            ? "Set spec.auth.secretName to a Secret with the credentials of a root user."
            : Advice(layout, trust: null);
    }

    /// <summary>Returns the sentence for the status that tells a user how to give the operator access to a cluster that
    /// has denied it.</summary>
    /// <param name="trust">The TLS credentials with which the operator connects. Without a password, the common name of
    /// their client certificate is the operator's user. If this is null, the advice names no certificate.</param>
    private string Advice(ClusterLayout layout, TlsCredentials? trust)
    {
        if (Login is { User: var generated } && _secret!.IsGenerated)
        {
            string jobs = layout.IsAuthManaged
                ? ""
                : $" For snapshots, do the same for the user in the Secret {GeneratedLogins.SnapshotSecret(layout)}.";
            return $"Add the operator's user with the password in the Secret {_secret.Name}: " +
                $"etcdctl user add '{generated}'; etcdctl user grant-role '{generated}' root.{jobs}";
        }

        if (Login is { User: var user })
        {
            return $"Check the password in the Secret {_secret!.Name}, and give its user the root role: " +
                $"etcdctl user grant-role '{user}' root";
        }

        if (_secretProblem is not null)
            return _secretProblem;
        if (layout.Tls?.Client is { RequireClientCertificate: true } && trust is not null)
        {
            using var certificate = X509Certificate2.CreateFromPem(trust.Certificate);
            string name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
            return "Give the operator's certificate the root role: " +
                $"etcdctl user add '{name}' --no-password; etcdctl user grant-role '{name}' root";
        }

        return "Add a user with the root role, store its username and password in a Secret, and set " +
            "spec.auth.secretName.";
    }
}
