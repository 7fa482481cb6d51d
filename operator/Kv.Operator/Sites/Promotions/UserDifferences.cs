using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Compares the KvUsers at a standby's site with those of the source cluster that it follows. Differences
/// matter because promoting the standby deletes the users that only the source has, and creates the users that only the
/// standby has, which could bring back a revoked user.</summary>
internal static class UserDifferences
{
    private const int NamedMax = 5;

    /// <summary>Compares the KvUsers at a standby's site with the users in the data that the standby has replayed from
    /// its source. A promotion of the standby would make the local KvUsers apply, so a difference would change which
    /// clients have access.</summary>
    /// <param name="source">The standby's report, which describes the users in the source cluster's data.</param>
    /// <param name="users">The KvUsers at the standby's site.</param>
    /// <returns>A message that describes how the KvUsers of the two sites differ; null if no difference is
    /// known.</returns>
    public static string? Describe(StandbyStatus source, IReadOnlyList<V1KvUser> users)
    {
        // A position that release 10.4.0 has saved has only the number of the source's KvUsers, not their rights.
        if (source.Rights is not { } sourceRights)
        {
            return source.KvUsers > users.Count
                ? $"Apply the source's KvUsers ({source.KvUsers}) here, or those users lose access after a promotion."
                : null;
        }

        UserRights localRights = EtcdUser.RightsOf(users);
        if (localRights.Digest == sourceRights.Digest)
            return null;
        string details = sourceRights.ByUser is { } there && localRights.ByUser is { } here
            ? Compare(there, here)
            : $" The source has {source.KvUsers}, and this site has {users.Count}.";
        return $"The KvUsers differ from the source's.{details} Apply the same KvUsers at both sites. A KvUser also " +
            "counts as only here if the source could not create its user, so check the KvUser's status there.";
    }

    /// <summary>Returns a warning if a KvUser at a standby's site names a Secret in another namespace that belongs to
    /// another KvUser; otherwise null. That happens if both sites are namespaces of one Kubernetes cluster. After the
    /// promotion, such a Secret would still lead its application to the stopped site.</summary>
    public static async Task<string?> FindTakenSecretsAsync(
        IKubernetesClient client, IReadOnlyList<V1KvUser> users, CancellationToken token)
    {
        List<string> taken = [];
        foreach (V1KvUser user in users.Where(each => UserSecret.NamespaceOf(each) != each.Namespace()))
        {
            if (await UserSecret.IsTakenAsync(client, user, token))
                taken.Add($"{UserSecret.NamespaceOf(user)}/{UserSecret.NameOf(user)}");
        }

        return taken.Count == 0
            ? null
            : "Some Secrets of KvUsers belong to the other site, so they would still name that site after a " +
                $"promotion.{List("The Secrets are", taken)} After the promotion, delete the other site's KvUsers.";
    }

    private static string Compare(
        IReadOnlyDictionary<string, string> there, IReadOnlyDictionary<string, string> here) =>
        List("Missing here", there.Keys.Except(here.Keys)) +
        List("Only here", here.Keys.Except(there.Keys)) +
        List("With other permissions", here.Keys.Intersect(there.Keys).Where(name => here[name] != there[name]));

    private static string List(string title, IEnumerable<string> names)
    {
        string[] all = [.. names.Order(StringComparer.Ordinal)];
        string more = all.Length > NamedMax ? $" and {all.Length - NamedMax} more" : "";
        return all.Length == 0 ? "" : $" {title}: {string.Join(", ", all.Take(NamedMax))}{more}.";
    }
}
