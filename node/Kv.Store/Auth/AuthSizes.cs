using Authpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>Estimates the memory for one copy of a user, a role or a part of them.</summary>
public static class AuthSizes
{
    // The objects that hold the bytes of a user, a role or a permission.
    private const int ItemOverheadBytes = 200;
    private const int NameOverheadBytes = 32;

    /// <summary>The size of a permission, or of a request that adds a user or a role.</summary>
    public static long OfItem(IMessage item) => ItemOverheadBytes + item.CalculateSize();

    public static long OfGrantedRole(string roleName) => NameOverheadBytes + (sizeof(char) * roleName.Length);

    internal static long Of(User? user) =>
        user is null ? 0 : OfItem(user) + ((long)NameOverheadBytes * user.Roles.Count);

    internal static long Of(Role? role) =>
        role is null ? 0 : OfItem(role) + ((long)ItemOverheadBytes * role.KeyPermission.Count);
}
