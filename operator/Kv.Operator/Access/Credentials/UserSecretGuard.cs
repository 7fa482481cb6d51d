using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Credentials;

/// <summary>Prevents a cluster from using a KvUser's Secret as one of its own Secrets, which would give the Secret's
/// holder the rights of root or of a member. The names can collide if the Secret is older than the cluster, or belongs
/// to a KvUser of another cluster.</summary>
internal static class UserSecretGuard
{
    /// <returns>Null unless the Secret belongs to a KvUser.</returns>
    public static string? ProblemOf(V1Secret? secret) => secret?.GetAnnotation(Names.User) is { } user
        ? $"The Secret {secret.Name()} belongs to the KvUser {user}, but the cluster needs that name. " +
            "Delete the KvUser, and create it with another spec.secret.name."
        : null;

    /// <exception cref="BlockedException">The Secret is a KvUser's.</exception>
    public static void Refuse(V1Secret? secret)
    {
        if (ProblemOf(secret) is { } problem)
            throw new BlockedException(BlockReason.ForeignObject, problem);
    }
}
