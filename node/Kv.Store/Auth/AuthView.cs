using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using Authpb;
using Google.Protobuf.Collections;

namespace Kv.Store;

/// <summary>An immutable version of the auth store. Each user's permissions are computed on first use and cached, so a
/// check costs one dictionary lookup and one binary search, without allocating.</summary>
internal sealed class AuthView(
    bool isEnabled,
    ulong revision,
    ImmutableSortedDictionary<string, User> users,
    ImmutableSortedDictionary<string, Role> roles,
    ImmutableDictionary<string, Role> intendedRoles)
{
    // Names up to this length are decoded on the stack. Longer ones allocate a string.
    private const int ShortNameBytes = 256;

    // Each combination of roles has its own list of their intervals. These take 8 MB.
    private const int CachedIntervalsMax = 500_000;

    private readonly ConcurrentDictionary<string, SharedAccess> _access = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private Dictionary<RepeatedField<string>, SharedAccess>? _byRoles;
    private Stack<SharedAccess>? _cached;
    private long _cachedIntervalCount;

    public bool IsEnabled { get; } = isEnabled;

    public ulong Revision { get; } = revision;

    public ImmutableSortedDictionary<string, User> Users { get; } = users;

    public ImmutableSortedDictionary<string, Role> Roles { get; } = roles;

    /// <summary>The roles in which a grant has left an earlier right in force, as they would be without that right. A
    /// member of release 10 has them in this form, so calls are checked against it: no write may reach the log that
    /// such a member would refuse. The files do not record these roles.</summary>
    public ImmutableDictionary<string, Role> IntendedRoles { get; } = intendedRoles;

    /// <summary>Returns a user's permissions. Unknown users are not cached, because that would let the cache grow
    /// without bound.</summary>
    public UserAccess AccessOf(string userName)
    {
        if (_access.TryGetValue(userName, out SharedAccess? shared) && shared.Access is { } known)
            return known;
        if (!Users.TryGetValue(userName, out User? user))
            return UserAccess.None;
        lock (_lock)
        {
            shared = CollectionsMarshal.GetValueRefOrAddDefault(_byRoles ??= [], user.Roles, out _) ??= new();
            _access[userName] = shared;
        }

        return shared.Access ?? Cache(shared, UserAccess.Of(user, Roles, IntendedRoles));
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
        new(isEnabled ?? IsEnabled, revision ?? Revision, Users, Roles, IntendedRoles);

    public AuthView WithUser(User user) =>
        new(IsEnabled, Revision, Users.SetItem(user.Name.ToStringUtf8(), user), Roles, IntendedRoles);

    public AuthView WithoutUser(string name) => new(IsEnabled, Revision, Users.Remove(name), Roles, IntendedRoles);

    /// <param name="intended">See <see cref="IntendedRoles"/>. Null if the role has only the intended rights.</param>
    public AuthView WithRole(Role role, Role? intended)
    {
        string name = role.Name.ToStringUtf8();
        ImmutableDictionary<string, Role> intendedRoles =
            intended is null ? IntendedRoles.Remove(name) : IntendedRoles.SetItem(name, intended);
        return new AuthView(IsEnabled, Revision, Users, Roles.SetItem(name, role), intendedRoles);
    }

    public AuthView WithoutRole(string name) =>
        new(IsEnabled, Revision, Users, Roles.Remove(name), IntendedRoles.Remove(name));

    // The newest entries make room. If the oldest did, users who call in turn would never find theirs.
    private UserAccess Cache(SharedAccess shared, UserAccess access)
    {
        lock (_lock)
        {
            if (shared.Access is { } known)
                return known;
            _cached ??= [];
            _cachedIntervalCount += access.IntervalCount;
            while (_cachedIntervalCount > CachedIntervalsMax && _cached.TryPop(out SharedAccess? evicted))
            {
                _cachedIntervalCount -= evicted.Access!.IntervalCount;
                evicted.Access = null;
            }

            _cached.Push(shared);
            return shared.Access = access;
        }
    }

    /// <summary>The rights of all users who have the same roles; null while they are not cached.</summary>
    private sealed class SharedAccess
    {
        public UserAccess? Access { get; set; }
    }
}
