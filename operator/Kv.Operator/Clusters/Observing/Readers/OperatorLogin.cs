using System.Security.Cryptography.X509Certificates;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>The operator's user name and password, and what to do if the cluster refuses the operator.</summary>
public sealed class OperatorLogin
{
    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMinutes(1);

    private LoginSecret? _secret;
    private string? _secretProblem;
    private string? _clusterId;
    private DateTimeOffset _readAt;
    private (string User, string Password)? _former;

    /// <summary>Null if the operator uses no password, or the Secret is missing or incomplete.</summary>
    public MemberLogin? Login { get; private set; }

    public async Task RefreshAsync(
        IKubernetesClient client, ClusterLayout layout, DateTimeOffset now, CancellationToken cancellationToken)
    {
        // A simple token names a log index. A restored cluster would wait for that index instead of refusing it.
        if (layout.Cluster.Status?.ClusterId is var id && id != _clusterId)
            Login?.ForgetToken();
        _clusterId = id;

        var wanted = LoginSecret.OfOperator(layout);
        bool isAwaited = layout.IsAuthManaged && Login is null;
        DateTimeOffset due = layout.Defaults.Pace.NextRead(layout.Uid, _readAt, ReadAgainAfter);
        if (wanted == _secret && now < due && !isAwaited)
            return;

        V1Secret? secret = wanted is null
            ? null
            : await client.GetAsync<V1Secret>(wanted.Name, layout.Namespace, cancellationToken);
        (_secret, _secretProblem, _readAt) = (wanted, wanted?.ProblemOf(secret), now);
        (string User, string Password)? read = wanted?.Read(secret);
        if (read != Login?.Credentials)
        {
            _former = Login?.LastAccepted ?? _former;
            Login = read is var (user, password) ? new MemberLogin(user, password) : null;
        }

        if (Login is null || !layout.IsAuthManaged)
            return;

        // With one of these, the operator can give its own user the password that the Secret now has.
        var root = new LoginSecret(GeneratedLogins.RootSecret(layout));
        var ofRoot = root.Read(await client.GetAsync<V1Secret>(root.Name, layout.Namespace, cancellationToken));
        Login.Spares = [.. new[] { _former, ofRoot }.OfType<(string, string)>()];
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
        return layout.Spec.Auth?.SecretName is null
            ? "Set spec.auth.secretName to a Secret with the credentials of a root user."
            : Advice(layout, trust: null);
    }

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
