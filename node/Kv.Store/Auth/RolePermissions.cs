using Authpb;
using Google.Protobuf;
using PermissionType = Authpb.Permission.Types.Type;

namespace Kv.Store;

/// <summary>Reads and changes the permissions of a role, which are sorted by their start keys. A role can have several
/// permissions for one range, and then has the rights of all of them. A change returns a new role.</summary>
public static class RolePermissions
{
    public static bool HasRangeOf(this Permission permission, Permission other) =>
        permission.Key == other.Key && permission.RangeEnd == other.RangeEnd;

    public static bool HasSeveralTypes(Role role, Permission range) =>
        role.KeyPermission.Where(held => held.HasRangeOf(range)).DistinctBy(held => held.PermType).Count() > 1;

    public static KeyRights RightsOf(Permission permission) => permission.PermType switch
    {
        PermissionType.Read => KeyRights.Read,
        PermissionType.Write => KeyRights.Write,
        PermissionType.Readwrite => KeyRights.Read | KeyRights.Write,
        _ => KeyRights.None,
    };

    public static KeyRights RightsOf(IEnumerable<Permission> permissions) =>
        permissions.Aggregate(KeyRights.None, static (rights, permission) => rights | RightsOf(permission));

    /// <summary>The role's rights for each of its ranges, whatever the order and repetition of its permissions.
    /// </summary>
    public static Dictionary<(ByteString Key, ByteString End), KeyRights> RightsByRange(Role role)
    {
        Dictionary<(ByteString, ByteString), KeyRights> rights = [];
        foreach (Permission held in role.KeyPermission)
            rights[(held.Key, held.RangeEnd)] = rights.GetValueOrDefault((held.Key, held.RangeEnd)) | RightsOf(held);
        return rights;
    }

    /// <summary>Grants a permission as etcd does. Only the first permission with the same start key can be replaced.
    /// If that one has another end, the new permission is added, even if the role already has its range.</summary>
    internal static Role Grant(Role role, Permission permission)
    {
        List<Permission> held = [.. role.KeyPermission];
        int first = held.FindIndex(each => each.Key == permission.Key);
        if (first >= 0 && held[first].HasRangeOf(permission))
        {
            held[first] = permission;
            return With(role, held);
        }

        return With(role, PermissionOrder.Add(held, permission));
    }

    /// <summary>Grants a permission in place of all others for its range.</summary>
    internal static Role Replace(Role role, Permission permission)
    {
        IEnumerable<Permission> held = Revoke(role, permission).KeyPermission.Append(permission);
        return With(role, held.OrderBy(static each => each.Key, ByteStringOrder.Instance));
    }

    internal static Role Revoke(Role role, Permission range) =>
        With(role, role.KeyPermission.Where(held => !held.HasRangeOf(range)));

    private static Role With(Role role, IEnumerable<Permission> permissions) =>
        new() { Name = role.Name, KeyPermission = { permissions } };
}
