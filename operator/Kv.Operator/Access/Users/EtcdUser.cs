using Authpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>The etcd user and role of a KvUser. The role's name marks the user as the operator's, so the role is made
/// first and deleted last. The mark is part of the data, and so survives a restore.</summary>
internal static class EtcdUser
{
    private const string RolePrefix = UserRights.RolePrefix;

    public static string NameOf(V1KvUser user) => user.Spec.Username ?? user.Name();

    public static string RoleOf(string name) => RolePrefix + name;

    /// <summary>One KvUser for each name. If several ask for it, the first that has had it keeps it.</summary>
    public static IEnumerable<V1KvUser> HoldersOf(IEnumerable<V1KvUser> users) =>
        users.OrderBy(user => user.Status.Username is null).ThenBy(user => user.CreationTimestamp())
            .ThenBy(user => user.Name(), StringComparer.Ordinal).DistinctBy(NameOf);

    public static UserRights RightsOf(IEnumerable<V1KvUser> users) =>
        UserRights.Of(HoldersOf(users).ToDictionary(NameOf, user => PermissionsOf(user).AsEnumerable()));

    /// <param name="holder">The KvUser that has the name.</param>
    /// <exception cref="UserProblemException">The name is reserved, or another KvUser's.</exception>
    public static void RequireFreeName(V1KvUser user, string holder, HashSet<string> reserved, ClusterLayout layout)
    {
        string name = NameOf(user);
        if (reserved.Contains(name) || name.Contains($"{layout.PeerService}.", StringComparison.Ordinal))
            throw NameTaken(name, "is reserved for the cluster's own users and certificates");
        if (holder != user.Name())
            throw NameTaken(name, $"belongs to the KvUser {holder}");
    }

    public static UserProblemException NameTaken(string name, string how) =>
        new("UserExists", $"The etcd user {name} {how}. Choose another name.");

    /// <summary>The names of the users that the operator has created.</summary>
    public static IEnumerable<string> OwnedIn(IEnumerable<string> roles) =>
        roles.Where(role => role.StartsWith(RolePrefix, StringComparison.Ordinal))
            .Select(role => role[RolePrefix.Length..]);

    /// <param name="password">Null for a user with a certificate.</param>
    /// <param name="isRenewed">Whether the password is known to be new, so that a login would be refused.</param>
    public static async Task KeepAsync(
        AuthStoreClient store, AuthListing found, V1KvUser user, string? password, bool isRenewed = false)
    {
        string name = NameOf(user);
        string role = RoleOf(name);
        bool hasRole = found.Roles.Contains(role);
        if (!hasRole)
            await store.AddRoleAsync(role);
        await KeepPermissionsAsync(store, role, hasRole ? await store.PermissionsOfAsync(role) : [], user);

        bool exists = found.Users.Contains(name) && await TryKeepLoginAsync(store, found, name, password, isRenewed);
        if (!exists)
            await store.AddUserAsync(name, password);
        IList<string> roles = exists ? await store.RolesOfAsync(name) : [];
        if (!roles.Contains(role))
            await store.GrantRoleAsync(name, role);
        foreach (string other in roles.Where(each => each != role))
            await store.RevokeRoleAsync(name, other);
    }

    public static async Task RemoveAsync(AuthStoreClient store, AuthListing found, string name)
    {
        if (found.Users.Contains(name))
            await store.DeleteUserAsync(name);
        await store.DeleteRoleAsync(RoleOf(name));
    }

    /// <summary>The permissions, with one entry for each range, because etcd keeps only the last.</summary>
    internal static Permission[] PermissionsOf(V1KvUser user) =>
    [
        .. (user.Spec.Permissions ?? []).GroupBy(RangeOf, each => each.Access).Select(range => new Permission
        {
            Key = range.Key.Key,
            RangeEnd = range.Key.End,
            PermType = range.All(access => access == KeyAccess.Read) ? Permission.Types.Type.Read
                : range.All(access => access == KeyAccess.Write) ? Permission.Types.Type.Write
                : Permission.Types.Type.Readwrite,
        }),
    ];

    private static (ByteString Key, ByteString End) RangeOf(KeyPermission permission)
    {
        if (permission.Prefix is not { } prefix)
            return (ByteString.CopyFromUtf8(permission.Key), ByteString.CopyFromUtf8(permission.RangeEnd ?? ""));
        if (prefix.Length == 0)
            return (ByteString.CopyFrom(0), ByteString.CopyFrom(0));
        var key = ByteString.CopyFromUtf8(prefix);
        byte[] end = key.ToByteArray();
        end[^1]++; // UTF-8 has no byte 0xFF
        return (key, ByteString.CopyFrom(end));
    }

    // New rights come first: if a key were refused for only a moment, its watchers would end. A grant replaces the
    // permission for the same range, so it can take a right away too.
    private static async Task KeepPermissionsAsync(
        AuthStoreClient store, string role, IList<Permission> present, V1KvUser user)
    {
        Permission[] wanted = PermissionsOf(user);
        Permission[] widened = Array.ConvertAll(wanted, WithPresentRights);
        foreach (Permission missing in widened.Except(present))
            await store.GrantAsync(role, missing);
        foreach (Permission narrowed in wanted.Except(widened))
            await store.GrantAsync(role, narrowed);
        foreach (Permission extra in present.ExceptBy(wanted.Select(Range), Range))
            await store.RevokeAsync(role, extra);

        Permission WithPresentRights(Permission permission) =>
            present.Any(held => Range(held) == Range(permission) && held.PermType != permission.PermType)
                ? new Permission(permission) { PermType = Permission.Types.Type.Readwrite }
                : permission;

        static (ByteString, ByteString) Range(Permission permission) => (permission.Key, permission.RangeEnd);
    }

    /// <returns>False if the user was deleted and must be added again. etcd cannot give a password to a user that was
    /// created without one.</returns>
    private static async Task<bool> TryKeepLoginAsync(
        AuthStoreClient store, AuthListing found, string name, string? password, bool isRenewed)
    {
        if (password is null)
            return true;
        if (found.IsEnabled)
        {
            if (!isRenewed && await store.HasPasswordAsync(name, password))
                return true;
            await store.SetPasswordAsync(name, password);
            if (await store.HasPasswordAsync(name, password))
                return true;
        }

        await store.DeleteUserAsync(name);
        return false;
    }
}

/// <summary>The users and roles of a cluster at the start of a pass.</summary>
internal sealed record AuthListing(bool IsEnabled, HashSet<string> Users, HashSet<string> Roles);
