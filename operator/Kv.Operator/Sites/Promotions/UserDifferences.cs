using Kv.Operator.Access.Users;
using Kv.Operator.Api;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Compares a standby's KvUsers with the source's. A promotion deletes the users that only the source has,
/// and creates those that only the standby has, which revives a revoked one.</summary>
internal static class UserDifferences
{
    private const int NamedMax = 5;

    /// <returns>Null if they are the same.</returns>
    public static string? Describe(StandbyStatus source, IReadOnlyList<V1KvUser> users)
    {
        // An earlier release reports only their number.
        if (source.Rights is not { } theirs)
        {
            return source.KvUsers > users.Count
                ? $"Apply the source's KvUsers ({source.KvUsers}) here, or they lose access."
                : null;
        }

        UserRights ours = EtcdUser.RightsOf(users);
        if (ours.Digest == theirs.Digest)
            return null;
        string details = theirs.ByUser is { } there && ours.ByUser is { } here
            ? Compare(there, here)
            : $" The source has {source.KvUsers}, and this site has {users.Count}.";
        return $"The KvUsers differ from the source's.{details} Apply the same at both sites. One that the source " +
            "has never created, because of a fault in its status there, counts as only here.";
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
