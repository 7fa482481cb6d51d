using k8s.Models;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Problems;

namespace Kv.Operator.Backups.Restores;

/// <summary>Warns that a restore takes back the data of all users of a cluster, and offers the undo of one prefix.
/// </summary>
internal static class SharedStore
{
    private const int NamedMax = 10;
    private const int PrefixLengthMax = 64;

    /// <param name="moment">The plugin's flags for the restored moment; null if the archive may lack it.</param>
    /// <returns>Null unless several KvUsers write.</returns>
    public static string? Describe(RestoreContext context, IEnumerable<V1KvUser> users, string? moment)
    {
        V1KvUser[] writers = [.. EtcdUser.HoldersOf(users).Where(user => WritesOf(user).Any())];
        if (writers.Length < 2)
            return null;
        string more = writers.Length > NamedMax ? $" and {writers.Length - NamedMax} more" : "";
        string names = string.Join(", ", writers.Take(NamedMax).Select(NameWithPrefix));
        string warning = $"The restore takes back the data of all these KvUsers: {names}{more}.";

        // Only the user knows which prefix is meant, and the command deletes keys.
        return context is { ClusterRevision: not null, Layout.ArchiveDestination: not null } && moment is not null
            ? $"{warning} To take back one prefix alone, do not confirm, and run kubectl kv undo " +
                $"{context.View.Desired.Arguments} --delete-new {moment} --prefix PREFIX"
            : warning;
    }

    private static IEnumerable<KeyPermission> WritesOf(V1KvUser user) =>
        (user.Spec.Permissions ?? []).Where(each => each.Access != KeyAccess.Read);

    private static string NameWithPrefix(V1KvUser user) =>
        WritesOf(user).ToArray() is [{ Prefix: { Length: > 0 and <= PrefixLengthMax } prefix }]
            ? $"{user.Name()} ({PrintableText.Of(prefix)})"
            : user.Name();
}
