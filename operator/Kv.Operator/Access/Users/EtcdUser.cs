using Authpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>Maintains the etcd user and the etcd role of a KvUser. The prefix of the role's name shows that the
/// operator has created the user, so the role is created first and deleted last. The role is part of etcd's data, so
/// this evidence survives a restore.</summary>
internal static class EtcdUser
{
    private const string RolePrefix = UserRights.RolePrefix;

    public static string NameOf(V1KvUser user) => user.Spec.Username ?? user.Name();

    public static string RoleOf(string name) => RolePrefix + name;

    /// <summary>Reads a cluster's KvUsers from the API server, without those that are being deleted.</summary>
    public static async Task<V1KvUser[]> ListAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken token)
    {
        IList<V1KvUser> all = await client.ListAsync<V1KvUser>(layout.Namespace, cancellationToken: token);
        return [.. all.Where(user => user.Spec.Cluster == layout.Name && user.DeletionTimestamp() is null)];
    }

    /// <summary>Returns the holder of each etcd user name, which is the one KvUser that may use the name. If several
    /// KvUsers ask for the same name, a KvUser whose status shows that it already has the name wins, and otherwise the
    /// oldest.</summary>
    public static IEnumerable<V1KvUser> HoldersOf(IEnumerable<V1KvUser> users) =>
        users.OrderBy(user => user.Status.Username is null).ThenBy(user => user.CreationTimestamp())
            .ThenBy(user => user.Name(), StringComparer.Ordinal).DistinctBy(NameOf);

    public static UserRights RightsOf(IEnumerable<V1KvUser> users) =>
        UserRights.Of(HoldersOf(users).ToDictionary(NameOf, user => PermissionsOf(user).AsEnumerable()));

    /// <summary>Throws unless the KvUser may use the etcd user name that it asks for.</summary>
    /// <param name="holder">The name of the KvUser that is entitled to this etcd user name.</param>
    /// <exception cref="UserProblemException">The name is reserved, or another KvUser's.</exception>
    public static void RequireFreeName(V1KvUser user, string holder, HashSet<string> reserved, ClusterLayout layout)
    {
        string name = NameOf(user);

        // A name that contains the peer Service's name could be the host name in a member's certificate.
        if (reserved.Contains(name) || name.Contains($"{layout.PeerService}.", StringComparison.Ordinal))
            throw NameTaken(name, "is reserved for the cluster's own users and certificates");
        if (holder != user.Name())
            throw NameTaken(name, $"belongs to the KvUser {holder}");
    }

    public static UserProblemException NameTaken(string name, string how) =>
        new("UserExists", $"The etcd user {name} {how}. Choose another name.");

    /// <summary>Returns the names of the etcd users that the operator has created, which it recognizes by their
    /// roles.</summary>
    public static IEnumerable<string> OwnedIn(IEnumerable<string> roles) =>
        roles.Where(role => role.StartsWith(RolePrefix, StringComparison.Ordinal))
            .Select(role => role[RolePrefix.Length..]);

    /// <summary>Creates or corrects an etcd user, so that it has the password, its own role with the spec's
    /// permissions, and no other role.</summary>
    /// <param name="found">The users and roles that etcd had at the start of the pass.</param>
    /// <param name="password">If null, a new user gets no password, and an existing user keeps its own.</param>
    /// <param name="isRenewed">Whether the password was just generated, so that a test login would fail.</param>
    public static async Task KeepAsync(
        AuthStoreClient store, AuthListing found, V1KvUser user, string? password, bool isRenewed = false)
    {
        string name = NameOf(user);
        string role = RoleOf(name);
        bool hasRole = found.Roles.Contains(role);
        if (!hasRole)
            await store.AddRoleAsync(role);
        await KeepPermissionsAsync(store, role, hasRole ? await store.PermissionsOfAsync(role) : [], user);

        bool exists = found.Users.Contains(name);
        if (exists)

            // If the existing user cannot be given the password, this call deletes the user, who is then added again.
            exists = await TryKeepLoginAsync(store, found, name, password, isRenewed);
        if (!exists)
            await store.AddUserAsync(name, password);
        IList<string> roles = exists ? await store.RolesOfAsync(name) : [];
        if (!roles.Contains(role))
            await store.GrantRoleAsync(name, role);
        foreach (string other in roles.Where(each => each != role))
            await store.RevokeRoleAsync(name, other);
    }

    /// <summary>Deletes a user that the operator has created, and then its role.</summary>
    public static async Task RemoveAsync(AuthStoreClient store, AuthListing found, string name)
    {
        if (found.Users.Contains(name))
            await store.DeleteUserAsync(name);
        await store.DeleteRoleAsync(RoleOf(name));
    }

    /// <summary>Converts a KvUser's permissions to etcd's. Entries for the same key range are merged, because etcd
    /// keeps only the last permission that is granted for a range.</summary>
    internal static Permission[] PermissionsOf(V1KvUser user) =>
    [
        .. (user.Spec.Permissions ?? []).GroupBy(RangeOf, each => each.Access).Select(range => new Permission
        {
            Key = range.Key.Key,
            RangeEnd = range.Key.End,
            PermType = MergedTypeOf([.. range]),
        }),
    ];

    /// <summary>Returns the one etcd permission type that covers all the given kinds of access to a key
    /// range.</summary>
    private static Permission.Types.Type MergedTypeOf(KeyAccess[] accesses)
    {
        if (accesses.All(access => access == KeyAccess.Read))
            return Permission.Types.Type.Read;
        if (accesses.All(access => access == KeyAccess.Write))
            return Permission.Types.Type.Write;
        return Permission.Types.Type.Readwrite;
    }

    /// <summary>Converts a KvUser's permission, which names a key, a range or a prefix, to etcd's key and range end. An
    /// empty prefix means all keys, which etcd writes as a zero byte in both places.</summary>
    private static (ByteString Key, ByteString End) RangeOf(KeyPermission permission)
    {
        if (permission.Prefix is not { } prefix)
            return (ByteString.CopyFromUtf8(permission.Key), ByteString.CopyFromUtf8(permission.RangeEnd ?? ""));
        if (prefix.Length == 0)
            return (ByteString.CopyFrom(0), ByteString.CopyFrom(0));
        var key = ByteString.CopyFromUtf8(prefix);
        byte[] end = key.ToByteArray();

        // A prefix's range ends at the prefix with its last byte raised by one. That byte cannot overflow, because
        // UTF-8 never contains the byte 0xFF.
        end[^1]++;
        return (key, ByteString.CopyFrom(end));
    }

    /// <summary>Changes a role's permissions to those of the KvUser. New rights are granted before old rights are taken
    /// away, because a client's watches would end if a key were refused for even a moment. A grant replaces the
    /// permission for the same range, and so can take a right away too. A range whose kind of access changes is
    /// therefore first widened to both reading and writing.</summary>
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

    /// <summary>Makes an existing etcd user accept the password, or else deletes the user.</summary>
    /// <param name="isRenewed">Whether the password was just generated, so that etcd cannot have it yet.</param>
    /// <returns>False if the user was deleted, and must be added again. That is necessary if the password cannot be
    /// shown to work, because etcd cannot give a password to a user that was created without a password.</returns>
    private static async Task<bool> TryKeepLoginAsync(
        AuthStoreClient store, AuthListing found, string name, string? password, bool isRenewed)
    {
        if (password is null)
            return true;

        // A password can be tested only while authentication is on. Otherwise the user is always deleted and added
        // again.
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

/// <summary>The etcd users and roles of a cluster at the start of a pass over its KvUsers, and whether authentication
/// was on.</summary>
internal sealed record AuthListing(bool IsEnabled, HashSet<string> Users, HashSet<string> Roles);
