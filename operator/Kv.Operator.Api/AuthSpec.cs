using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class AuthSpec : ApiModel
{
    public const string DefaultUsernameKey = "username";
    public const string DefaultPasswordKey = "password";

    [Description(
        "Turns authentication on or off. The operator first creates its own users. If unset, it stays as it is.")]
    public bool? Enabled { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of a Secret with the user name and password that the operator logs in with. The user must have the " +
        "root role. If unset, the operator uses a generated password or a client certificate.")]
    public string? SecretName { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of a Secret with a separate root user for snapshot Jobs. If unset, they use secretName.")]
    public string? SnapshotSecretName { get; set; }

    [Pattern(Patterns.UserName)]
    [Length(1, 64)]
    [Description("Name of the user in secretName, for a Secret that has only the password.")]
    public string? Username { get; set; }

    [Pattern(Patterns.SecretKey)]
    [Length(1, 253)]
    [Description("Key of the user name in both Secrets. Defaults to username.")]
    public string? UsernameKey { get; set; }

    [Pattern(Patterns.SecretKey)]
    [Length(1, 253)]
    [Description("Key of the password in both Secrets. Defaults to password.")]
    public string? PasswordKey { get; set; }

    [Description(
        "Makes the members issue JWTs instead of simple tokens. Changing it restarts the members one at a time.")]
    public JwtSpec? Jwt { get; set; }

    [ItemsMaximum(1024)]
    [ItemPattern(Patterns.ObjectName, 63)]
    [Description("Other namespaces into which a KvUser of this cluster may have its Secret written.")]
    public IList<string>? SecretNamespaces { get; set; }
}

public sealed class JwtSpec : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the Secret with the signing key. To change the key, name another Secret.")]
    public string SecretName { get; set; } = "";

    [Default]
    [Pattern(Patterns.SecretKey)]
    [Length(1, 253)]
    [Description("Key in the Secret that holds the private key in PEM, or the shared key of an HS method.")]
    public string Key { get; set; } = "jwt-token.pem";

    [Default]
    [Pattern("^((RS|PS|ES|HS)(256|384|512)|EdDSA)$")]
    [Length(5, 5)]
    [Description("Signing method, as in etcd's --auth-token.")]
    public string SignMethod { get; set; } = "RS256";

    [Default]
    [Pattern("^[1-9][0-9]{0,5}[smh]$")]
    [Length(2, 7)]
    [Description("How long a token is valid, such as 90s, 10m or 1h.")]
    public string Ttl { get; set; } = "10m";
}

public sealed class KvAuthStatus : ApiModel
{
    [Description("Whether authentication was on when the operator last finished with the users.")]
    public bool? Enabled { get; set; }

    [Description("True once spec.auth.enabled has been set. The operator then keeps using its generated logins.")]
    public bool? Managed { get; set; }

    [Description("Number of KvUsers of this cluster.")]
    public int? Users { get; set; }

    [Description("Fingerprint of the CA bundle that their Secrets have. A CA rotation waits for it.")]
    public string? Authority { get; set; }

    [Description(
        "Applied if root has the password in the Secret NAME-root-login. Otherwise a fingerprint of that Secret, " +
        "which the operator applies once it changes.")]
    public string? RootLogin { get; set; }

    [Description("What keeps the operator from applying spec.auth.enabled, the KvUsers or a revocation.")]
    public string? Message { get; set; }
}
