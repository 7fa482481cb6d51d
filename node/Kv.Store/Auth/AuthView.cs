using System.Collections.Concurrent;
using System.Text;
using Authpb;

namespace Kv.Store;

/// <summary>An immutable version of the auth store. Each user's permissions are computed on first use and cached, so a
/// check costs one dictionary lookup and one binary search, without allocating.</summary>
internal sealed class AuthView(
    bool isEnabled,
    ulong revision,
    SortedDictionary<string, User> users,
    SortedDictionary<string, Role> roles)
{
    // Names up to this length are decoded on the stack. Longer ones allocate a string.
    private const int ShortNameBytes = 256;

    private readonly ConcurrentDictionary<string, UserAccess> _access = new(StringComparer.Ordinal);

    public bool IsEnabled { get; } = isEnabled;

    public ulong Revision { get; } = revision;

    public SortedDictionary<string, User> Users { get; } = users;

    public SortedDictionary<string, Role> Roles { get; } = roles;

    /// <summary>Returns a user's permissions. Unknown users are not cached, because that would let the cache grow
    /// without bound.</summary>
    public UserAccess AccessOf(string userName)
    {
        if (_access.TryGetValue(userName, out UserAccess? known))
            return known;
        return Users.TryGetValue(userName, out User? user)
            ? _access.GetOrAdd(userName, UserAccess.Of(user, Roles))
            : UserAccess.None;
    }

    /// <summary>Decodes a UTF-8 user name, reusing the cached string if there is one.</summary>
    public string NameOf(ReadOnlySpan<byte> userName)
    {
        if (userName.Length > ShortNameBytes)
            return Encoding.UTF8.GetString(userName);
        Span<char> buffer = stackalloc char[ShortNameBytes];
        ReadOnlySpan<char> name = buffer[..Encoding.UTF8.GetChars(userName, buffer)];
        return _access.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out string? known, out _)
            ? known
            : name.ToString();
    }

    public AuthView With(bool? isEnabled = null, ulong? revision = null) =>
        new(isEnabled ?? IsEnabled, revision ?? Revision, Users, Roles);

    public AuthView WithUser(User user)
    {
        var users = new SortedDictionary<string, User>(Users, StringComparer.Ordinal)
        {
            [user.Name.ToStringUtf8()] = user,
        };
        return new AuthView(IsEnabled, Revision, users, Roles);
    }

    public AuthView WithoutUser(string name)
    {
        var users = new SortedDictionary<string, User>(Users, StringComparer.Ordinal);
        users.Remove(name);
        return new AuthView(IsEnabled, Revision, users, Roles);
    }

    public AuthView WithRole(Role role)
    {
        var roles = new SortedDictionary<string, Role>(Roles, StringComparer.Ordinal)
        {
            [role.Name.ToStringUtf8()] = role,
        };
        return new AuthView(IsEnabled, Revision, Users, roles);
    }

    public AuthView WithoutRole(string name)
    {
        var roles = new SortedDictionary<string, Role>(Roles, StringComparer.Ordinal);
        roles.Remove(name);
        return new AuthView(IsEnabled, Revision, Users, roles);
    }
}
