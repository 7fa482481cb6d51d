using Authpb;

namespace Kv.Store;

/// <summary>The cached access rights of one user in an <see cref="AuthView"/>: either root, or readable and writable
/// key ranges.</summary>
internal sealed class UserAccess
{
    /// <summary>No access; used for unknown users.</summary>
    public static readonly UserAccess None = new(isRoot: false, new AuthPermissions([]));

    private readonly AuthPermissions _permissions;

    private UserAccess(bool isRoot, AuthPermissions permissions)
    {
        IsRoot = isRoot;
        _permissions = permissions;
    }

    public bool IsRoot { get; }

    public static UserAccess Of(User user, IReadOnlyDictionary<string, Role> roles)
    {
        if (user.Roles.Contains(AuthStore.Root))
            return new UserAccess(isRoot: true, None._permissions);
        IEnumerable<Role> held = user.Roles.Where(roles.ContainsKey).Select(name => roles[name]);
        return new UserAccess(isRoot: false, new AuthPermissions(held));
    }

    public bool Covers(bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        IsRoot || _permissions.Covers(isWrite, key, rangeEnd);
}
