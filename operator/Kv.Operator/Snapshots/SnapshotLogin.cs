using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Trust;

namespace Kv.Operator.Snapshots;

/// <summary>Passes the Job's user name and password to <c>kv-node snapshot take</c>.</summary>
internal static class SnapshotLogin
{
    public static V1EnvVar[] Variables(ClusterLayout layout)
    {
        if (layout.Spec.Auth is { } auth)
            return From(auth.SnapshotSecretName ?? auth.SecretName, isOptional: null);
        return GeneratedLogins.AreUsed(layout) ? From(GeneratedLogins.SnapshotSecret(layout), isOptional: true) : [];
    }

    private static V1EnvVar[] From(string secret, bool? isOptional)
    {
        return [Variable("ETCDCTL_USER", AuthSpec.UserKey), Variable("ETCDCTL_PASSWORD", AuthSpec.PasswordKey)];

        V1EnvVar Variable(string name, string key) => new()
        {
            Name = name,
            ValueFrom = new V1EnvVarSource
            {
                SecretKeyRef = new V1SecretKeySelector { Name = secret, Key = key, Optional = isOptional },
            },
        };
    }
}
