using Authpb;

namespace Kv.Store;

/// <summary>The cached access rights of one user in an <see cref="AuthView"/>: either root, or readable and writable
/// key ranges.</summary>
internal sealed class UserAccess
{
    /// <summary>No access; used for unknown users.</summary>
    public static readonly UserAccess None = new(isRoot: false, AuthPermissions.None, AuthPermissions.None);

    private static readonly UserAccess Root = new(isRoot: true, AuthPermissions.None, AuthPermissions.None);

    private readonly AuthPermissions _stored;
    private readonly AuthPermissions _intended;

    private UserAccess(bool isRoot, AuthPermissions stored, AuthPermissions intended)
    {
        IsRoot = isRoot;
        _stored = stored;
        _intended = intended;
    }

    public bool IsRoot { get; }

    public int IntervalCount => _stored.IntervalCount + (_intended == _stored ? 0 : _intended.IntervalCount);

    /// <param name="intendedRoles">See <see cref="AuthView.IntendedRoles"/>.</param>
    public static UserAccess Of(
        User user, IReadOnlyDictionary<string, Role> roles, IReadOnlyDictionary<string, Role> intendedRoles)
    {
        if (user.Roles.Contains(AuthStore.Root))
            return Root;
        string[] held = [.. user.Roles.Where(roles.ContainsKey)];
        var stored = new AuthPermissions([.. held.Select(name => roles[name])]);
        AuthPermissions intended = held.Any(intendedRoles.ContainsKey)
            ? new AuthPermissions([.. held.Select(name => intendedRoles.GetValueOrDefault(name) ?? roles[name])])
            : stored;
        return new UserAccess(isRoot: false, stored, intended);
    }

    public AuthPermissions PermissionsFor(Caller caller) => caller.Purpose == CheckPurpose.Entry ? _stored : _intended;

    public bool Covers(Caller caller, bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        if (IsRoot)
            return true;
        if (caller.Purpose == CheckPurpose.Entry || KeyInterval.IsValid(key, rangeEnd))
            return PermissionsFor(caller).Covers(isWrite, key, rangeEnd);

        // The range is empty, because its end is not above its key. As in etcd, a call needs the right to that key. An
        // entry does not, because an earlier release may have acknowledged it without that right.
        if (caller.Purpose == CheckPurpose.TxnProposal && _stored.MayEtcdRefuse(isWrite, key, rangeEnd))
            return false;
        return _intended.Covers(isWrite, key, rangeEnd: default);
    }
}
