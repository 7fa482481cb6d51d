using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using PermissionType = Authpb.Permission.Types.Type;

namespace Kv.Store;

/// <summary>Chooses the log entries that give a role exactly the granted rights on a range. One entry is not always
/// enough, because under <see cref="RolePermissions.Grant"/> the earlier rights can stay. Each planned entry leads to
/// the same rights in etcd and in every release of kv-node, however their permissions are ordered.
/// <para>Only a revocation is sure to remove a right. Meanwhile a <em>bridge</em> holds the rights that the role keeps:
/// one or two permissions that cover the same keys, but name them differently.</para>
/// <code>
/// The role may read and write the key /a, and the prefix /a. The prefix becomes read-only:
///   grant read [/a, /a\0bridge)    grant read [/a\0bridge, /b)
///   revoke [/a, /b)                grant read [/a, /b)
///   revoke [/a, /a\0bridge)        revoke [/a\0bridge, /b)
/// </code></summary>
public static class PermissionPlan
{
    private static ReadOnlySpan<byte> BridgeSuffix => "\0bridge"u8;

    /// <param name="role">The role as it is now, or null if it does not exist.</param>
    public static List<InternalRaftRequest> ForGrant(Role? role, AuthRoleGrantPermissionRequest request)
    {
        if (role is null || request.Perm is not { } wanted)
            return [new() { AuthRoleGrantPermission = request }];

        Permission[] held = [.. role.KeyPermission.Where(each => each.HasRangeOf(wanted))];
        bool isAlone = role.KeyPermission.Count(each => each.Key == wanted.Key) == 1;
        if (held.Length == 0 || isAlone)
            return [Grant(role, wanted), .. RemoveAbandonedBridge(role, wanted)];

        // Each repetition would add another copy of the permission.
        if (Array.TrueForAll(held, each => each.PermType == wanted.PermType))
            return [.. RemoveAbandonedBridge(role, wanted)];

        return Replace(role, wanted, kept: RolePermissions.RightsOf(held) & RolePermissions.RightsOf(wanted));
    }

    /// <summary>Revokes what an interrupted grant has left of its bridge over this range.</summary>
    public static IEnumerable<InternalRaftRequest> RemoveAbandonedBridge(Role role, Permission range) =>
        HalvesOf(range).Where(half => Has(role, half)).Select(half => Revoke(role, half));

    private static List<InternalRaftRequest> Replace(Role role, Permission wanted, KeyRights kept)
    {
        if (kept == KeyRights.None)
            return [Revoke(role, wanted), Grant(role, wanted), .. RemoveAbandonedBridge(role, wanted)];

        // Unlike the halves, the other ranges may be ones that the role has in its own right. Those must stay.
        Permission[] bridge = HalvesOf(wanted) is [_, ..] halves
            ? halves
            : Array.FindAll(OtherSpellingOf(wanted), part => !Has(role, part));
        foreach (Permission part in bridge)
            part.PermType = TypeOf(kept);
        return
        [
            .. bridge.Select(part => Grant(role, part)),
            Revoke(role, wanted),
            Grant(role, wanted),
            .. bridge.Select(part => Revoke(role, part)),
        ];
    }

    // Splits a range at a key that no administrator would choose. Returns nothing if the range ends before it.
    private static Permission[] HalvesOf(Permission range)
    {
        var middle = ByteString.CopyFrom([.. range.Key.Span, .. BridgeSuffix]);
        bool isInside = !range.RangeEnd.IsEmpty && KeyInterval.IsValid(middle.Span, range.RangeEnd.Span);
        return isInside ? [Between(range.Key, middle), Between(middle, range.RangeEnd)] : [];
    }

    // The key K is also the range from K to K\0.
    private static Permission[] OtherSpellingOf(Permission range)
    {
        var next = ByteString.CopyFrom([.. range.Key.Span, 0]);
        if (range.RangeEnd.IsEmpty)
            return [Between(range.Key, next)];
        return range.RangeEnd == next
            ? [Between(range.Key, ByteString.Empty)]
            : [Between(range.Key, next), Between(next, range.RangeEnd)];
    }

    private static PermissionType TypeOf(KeyRights rights) => rights switch
    {
        KeyRights.Read => PermissionType.Read,
        KeyRights.Write => PermissionType.Write,
        _ => PermissionType.Readwrite,
    };

    private static bool Has(Role role, Permission range) => role.KeyPermission.Any(held => held.HasRangeOf(range));

    private static Permission Between(ByteString key, ByteString end) => new() { Key = key, RangeEnd = end };

    private static InternalRaftRequest Grant(Role role, Permission permission) =>
        new() { AuthRoleGrantPermission = new() { Name = role.Name.ToStringUtf8(), Perm = permission } };

    private static InternalRaftRequest Revoke(Role role, Permission range) => new()
    {
        AuthRoleRevokePermission =
            new() { Role = role.Name.ToStringUtf8(), Key = range.Key, RangeEnd = range.RangeEnd },
    };
}
