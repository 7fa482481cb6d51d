using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of fields within a whole KvUser.</summary>
internal static class UserField
{
    public static readonly string Cluster = PathOf(nameof(V1KvUser.Spec.Cluster));
    public static readonly string CreatedUsername = PathOf(nameof(V1KvUser.Status.Username));
    public static readonly string Permissions = PathOf(nameof(V1KvUser.Spec.Permissions));
    public static readonly string Phase = PathOf(nameof(V1KvUser.Status.Phase));
    public static readonly string SecretName = PathOf(nameof(V1KvUser.Spec.Secret.Name));
    public static readonly string SecretNamespaceName = PathOf(nameof(V1KvUser.Spec.Secret.NamespaceName));
    public static readonly string Username = PathOf(nameof(V1KvUser.Spec.Username));
}

/// <summary>The paths of fields within a KvUser's spec.</summary>
internal static class UserSpecField
{
    public static readonly string Cluster = PathOf(nameof(KvUserSpec.Cluster));
    public static readonly string SecretName = PathOf(nameof(KvUserSpec.Secret.Name));
    public static readonly string Username = PathOf(nameof(KvUserSpec.Username));
}
