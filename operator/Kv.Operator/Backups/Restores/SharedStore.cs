using Kv.Operator.Access.Users;
using Kv.Operator.Api;

namespace Kv.Operator.Backups.Restores;

/// <summary>Warns that a restore takes back the data of all users of a cluster, and offers the undo of one prefix.
/// </summary>
internal static class SharedStore
{
    private const int NamedMax = 10;

    /// <param name="moment">The plugin's flags for the restored moment; null if the archive may lack it.</param>
    /// <returns>Null unless several KvUsers write.</returns>
    public static string? Describe(RestoreContext context, IEnumerable<V1KvUser> users, string? moment)
    {
        V1KvUser[] writers = [.. EtcdUser.HoldersOf(users).Where(user => WritesOf(user).Any())];
        if (writers.Length < 2)
            return null;
        string more = writers.Length > NamedMax ? $" and {writers.Length - NamedMax} more" : "";
        string names = string.Join(", ", writers.Take(NamedMax).Select(user => user.Metadata.Name));
        string warning = $"The restore takes back the data of all these KvUsers: {names}{more}.";
        string? prefix = writers.SelectMany(WritesOf).Select(each => each.Prefix).FirstOrDefault(IsPlain);
        bool canUndo = context is { ClusterRevision: not null, Layout.ArchiveDestination: not null };
        return canUndo && prefix is not null && moment is not null
            ? $"{warning} To take back one prefix alone, such as {prefix}, do not confirm, and run kubectl kv undo " +
                $"{context.View.Desired.Arguments} --prefix {prefix} --delete-new {moment}"
            : warning;
    }

    private static IEnumerable<KeyPermission> WritesOf(V1KvUser user) =>
        (user.Spec.Permissions ?? []).Where(each => each.Access != KeyAccess.Read);

    // The prefix goes into a command that a person copies into a shell.
    private static bool IsPlain(string? prefix) =>
        prefix is ['/', ..] && prefix.All(each => char.IsAsciiLetterOrDigit(each) || each is '/' or '-' or '_' or '.');
}
