using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Credentials;

/// <summary>Names the Secret that holds an etcd login, and the keys of the user name and the password in that
/// Secret.</summary>
internal sealed record LoginSecret(string Name)
{
    private const int KeysShownMax = 10;

    public string UserKey { get; private init; } = AuthSpec.DefaultUsernameKey;

    public string PasswordKey { get; private init; } = AuthSpec.DefaultPasswordKey;

    /// <summary>The user name from the spec; null if it is read from the Secret.</summary>
    public string? User { get; private init; }

    public bool IsGenerated { get; private init; }

    /// <summary>Returns the Secret with the operator's own login; null if the operator uses no password.</summary>
    public static LoginSecret? OfOperator(ClusterLayout layout) => layout.Spec.Auth is { SecretName: { } name } auth
        ? Named(name, auth) with { User = auth.Username }
        : Generated(layout, GeneratedLogins.OperatorSecret(layout));

    /// <summary>Returns the Secret with the login of snapshot Jobs and the archiver; null if they use no
    /// password.</summary>
    public static LoginSecret? OfJobs(ClusterLayout layout) => layout.Spec.Auth switch
    {
        { SnapshotSecretName: { } name } auth => Named(name, auth),
        { SecretName: not null } => OfOperator(layout),
        _ => Generated(layout, GeneratedLogins.SnapshotSecret(layout)),
    };

    /// <summary>Reads the etcd login from the given Secret.</summary>
    /// <returns>The user name and the password; null if the Secret is missing or incomplete, or belongs to a
    /// KvUser.</returns>
    public (string User, string Password)? Read(V1Secret? secret) =>
        ProblemOf(secret) is null ? (User ?? Text(secret!, UserKey), Text(secret!, PasswordKey)) : null;

    /// <summary>Returns a message that says why no login can be read from the Secret; null if the Secret is
    /// usable.</summary>
    public string? ProblemOf(V1Secret? secret)
    {
        string[] keys = User is null ? [UserKey, PasswordKey] : [PasswordKey];
        string wanted = User is null ? $"the keys {UserKey} and {PasswordKey}" : $"the key {PasswordKey}";
        if (secret is null)
            return $"The Secret {Name} does not exist. Create it with {wanted}.";
        if (UserSecretGuard.ProblemOf(secret) is { } problem)
            return problem;
        string[] found = [.. (secret.Data?.Keys ?? []).Order(StringComparer.Ordinal)];
        string[] unusable = [.. keys.Where(key => Text(secret, key) == "")];
        if (unusable.Length == 0)
            return null;
        if (unusable.All(found.Contains))
            return $"The Secret {Name} has an empty {string.Join(" and ", unusable)}.";
        string foundKeys = found.Length == 0 ? "no keys" : string.Join(", ", found.Take(KeysShownMax));
        string more = found.Length > KeysShownMax ? " and more" : "";
        return $"The Secret {Name} must have {wanted}, but has {foundKeys}{more}.";
    }

    /// <summary>Returns the two environment variables that pass the login to a container.</summary>
    /// <param name="ofUser">The name of the variable for the user name.</param>
    /// <param name="ofPassword">The name of the variable for the password.</param>
    /// <param name="isOptional">Whether the container may start although the Secret or its keys are missing.</param>
    public V1EnvVar[] Variables(string ofUser, string ofPassword, bool isOptional)
    {
        return
        [
            User is null ? Variable(ofUser, UserKey) : new V1EnvVar { Name = ofUser, Value = User },
            Variable(ofPassword, PasswordKey),
        ];

        V1EnvVar Variable(string name, string key) => new()
        {
            Name = name,
            ValueFrom = new V1EnvVarSource
            {
                SecretKeyRef = new V1SecretKeySelector { Name = Name, Key = key, Optional = isOptional ? true : null },
            },
        };
    }

    private static LoginSecret Named(string name, AuthSpec auth) => new(name)
    {
        UserKey = auth.UsernameKey ?? AuthSpec.DefaultUsernameKey,
        PasswordKey = auth.PasswordKey ?? AuthSpec.DefaultPasswordKey,
    };

    private static LoginSecret? Generated(ClusterLayout layout, string name) =>
        GeneratedLogins.AreUsed(layout) ? new LoginSecret(name) { IsGenerated = true } : null;

    // Trailing line breaks are removed, because a Secret that was made from a file usually ends with a line break.
    private static string Text(V1Secret secret, string key) => secret.Text(key).TrimEnd('\r', '\n');
}
