using Kv.Kubernetes.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Snapshots;

/// <summary>Passes the credentials of <c>spec.auth</c> to <c>kv-node snapshot take</c>.</summary>
internal static class SnapshotLogin
{
    public static V1EnvVar[] Variables(AuthSpec? auth) => auth is null
        ? []
        : [Variable("ETCDCTL_USER", auth, AuthSpec.UserKey), Variable("ETCDCTL_PASSWORD", auth, AuthSpec.PasswordKey)];

    private static V1EnvVar Variable(string name, AuthSpec auth, string key) => new()
    {
        Name = name,
        ValueFrom = new V1EnvVarSource { SecretKeyRef = new V1SecretKeySelector { Name = auth.SecretName, Key = key } },
    };
}
