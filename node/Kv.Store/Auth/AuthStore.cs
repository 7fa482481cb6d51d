using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Authpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>Stores users, roles and permissions in etcd's auth buckets. Each change runs on the apply thread and
/// increments <see cref="Revision"/>. Changes are rare, so each one publishes a new immutable <see cref="AuthView"/>
/// that any thread can read.</summary>
public sealed class AuthStore
{
    public const string Root = "root";

    // The maximum key size of the database file. etcd crashes on longer names.
    private const int NameBytesMax = 32768;

    private static readonly byte[] EnabledKey = "authEnabled"u8.ToArray();
    private static readonly byte[] RevisionKey = "authRevision"u8.ToArray();

    private readonly Backend _backend;

    // The revision since which each user is known to have its password. etcd's files do not record that.
    private readonly ConcurrentDictionary<string, ulong> _passwordSince = new(StringComparer.Ordinal);
    private volatile AuthView _view;
    private long _bytes;

    /// <exception cref="Kv.Files.CorruptDataException">A row of the auth buckets is damaged.</exception>
    public AuthStore(Backend backend)
    {
        _backend = backend;
        _view = Load(backend);
        _bytes = SizeOf(_view);
        foreach (string name in UserNames)
            _passwordSince[name] = Revision;
        if (!backend.TryGet(StoreBucket.Auth, RevisionKey, out _))
            StoreRevision(); // etcd also stores the initial revision, and Hash covers it
    }

    /// <summary>Runs on the apply thread after each change, before a later entry is applied.</summary>
    public Action? OnChanged { get; set; }

    public bool IsEnabled => _view.IsEnabled;

    /// <summary>The auth revision. It starts at 1 and increases with every change.</summary>
    public ulong Revision => _view.Revision;

    /// <summary>The size of all users and roles; see <see cref="AuthSizes"/>.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The user names, sorted.</summary>
    public IEnumerable<string> UserNames => _view.Users.Keys;

    /// <summary>The role names, sorted.</summary>
    public IEnumerable<string> RoleNames => _view.Roles.Keys;

    /// <summary>Whether the name of a user or role does not fit into the database file. It must then be kept out of the
    /// log.</summary>
    public static bool IsTooLong(string name) => Encoding.UTF8.GetByteCount(name) > NameBytesMax;

    /// <summary>Decodes a UTF-8 user name, using a cached string if the user is known.</summary>
    public string NameOf(ReadOnlySpan<byte> userName) => userName.IsEmpty ? "" : _view.NameOf(userName);

    /// <summary>Gets the stored user. The caller must not modify it.</summary>
    public bool TryGetUser(string name, [NotNullWhen(true)] out User? user) =>
        _view.Users.TryGetValue(name, out user);

    /// <summary>Gets the stored role. The caller must not modify it.</summary>
    public bool TryGetRole(string name, [NotNullWhen(true)] out Role? role) =>
        _view.Roles.TryGetValue(name, out role);

    /// <summary>Checks that the caller may read or write a whole key range. In etcd's order, the caller must be
    /// authenticated, have a current auth revision and hold the permission. Always succeeds if auth is disabled.
    /// </summary>
    public KvError CheckRange(Caller caller, bool isWrite, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        AuthView view = _view;
        if (!view.IsEnabled)
            return KvError.None;
        if (caller.IsAnonymous)
            return KvError.UserEmpty;
        if (caller.AuthRevision < view.Revision)
            return KvError.AuthOldRevision;
        return view.AccessOf(caller.UserName).Covers(caller, isWrite, key, rangeEnd)
            ? KvError.None
            : KvError.PermissionDenied;
    }

    /// <summary>Checks that the user has the root role. Always succeeds if auth is disabled. The auth revision is
    /// ignored, because etcd applies root's entries whatever their revision.</summary>
    public KvError CheckRoot(string userName)
    {
        AuthView view = _view;
        if (!view.IsEnabled)
            return KvError.None;
        if (userName.Length == 0)
            return KvError.UserEmpty;
        if (view.AccessOf(userName).IsRoot)
            return KvError.None;
        return view.Users.ContainsKey(userName) ? KvError.PermissionDenied : KvError.UserNotFound;
    }

    /// <summary>Returns an object that stays the same only as long as the caller's permissions do.</summary>
    public object PermissionsOf(Caller caller) => _view.AccessOf(caller.UserName).PermissionsFor(caller);

    /// <summary>Whether a grant that this process has applied has left the role with a right that it was meant to take
    /// away; see <see cref="RolePermissions.Grant"/>.</summary>
    public bool HasUnintendedRights(string roleName) => _view.IntendedRoles.ContainsKey(roleName);

    /// <summary>Whether the user still has the password that it had at an auth revision. For revisions from before
    /// this process started, or not reached yet, that is unknown, and the result is false.</summary>
    public bool HasPasswordOf(string userName, ulong revision) =>
        _passwordSince.TryGetValue(userName, out ulong since) && since <= revision && revision <= Revision;

    public KvError Enable()
    {
        if (IsEnabled)
            return KvError.None;
        if (!TryGetUser(Root, out User? root))
            return KvError.RootUserNotExist;
        if (!root.Roles.Contains(Root))
            return KvError.RootRoleNotExist;

        _backend.Put(StoreBucket.Auth, EnabledKey, [1]);
        _view = _view.With(isEnabled: true);
        OnChanged?.Invoke();
        return KvError.None;
    }

    public void Disable()
    {
        if (!IsEnabled)
            return;
        _backend.Put(StoreBucket.Auth, EnabledKey, [0]);
        _view = _view.With(isEnabled: false);
        Bump();
    }

    /// <summary>Adds a user. <paramref name="passwordHash"/> is a bcrypt hash computed before the proposal, so all
    /// members store the same value.</summary>
    public KvError AddUser(string name, ReadOnlySpan<byte> passwordHash, UserAddOptions? options)
    {
        if (name.Length == 0)
            return KvError.UserEmpty;
        if (TryGetUser(name, out _))
            return KvError.UserAlreadyExists;
        if (IsTooLong(name))
            return KvError.RequestTooLarge;

        // Missing options are stored as an empty message, as in etcd, because Maintenance.Hash covers them.
        var user = new User { Name = ByteString.CopyFromUtf8(name), Options = options ?? new UserAddOptions() };
        if (!user.Options.NoPassword)
            user.Password = ByteString.CopyFrom(passwordHash);
        _passwordSince[name] = Revision + 1;
        Store(user);
        Bump();
        return KvError.None;
    }

    /// <param name="tokens">The user's tokens are dropped first, so that none is valid at the new revision.</param>
    public KvError DeleteUser(string name, ITokens tokens)
    {
        if (IsEnabled && name == Root)
            return KvError.InvalidAuthManagement;
        if (!TryGetUser(name, out User? user))
            return KvError.UserNotFound;

        Grow(-AuthSizes.Of(user));
        tokens.Drop(name);
        _passwordSince.TryRemove(name, out _);
        _backend.Delete(StoreBucket.AuthUsers, Encoding.UTF8.GetBytes(name));
        _view = _view.WithoutUser(name);
        Bump();
        return KvError.None;
    }

    /// <inheritdoc cref="DeleteUser"/>
    public KvError ChangePassword(string name, ReadOnlySpan<byte> passwordHash, ITokens tokens)
    {
        if (!TryGetUser(name, out User? user))
            return KvError.UserNotFound;

        User changed = user.Clone();
        changed.Password = user.Options is { NoPassword: true } ? ByteString.Empty : ByteString.CopyFrom(passwordHash);
        tokens.Drop(name);

        // As in etcd, setting the same password again ends the user's tokens and raises the revision. But the user
        // loses nothing, so its open calls go on.
        if (changed.Password != user.Password)
            _passwordSince[name] = Revision + 1;
        Store(changed);
        Bump();
        return KvError.None;
    }

    public KvError GrantRole(string userName, string roleName)
    {
        if (!TryGetUser(userName, out User? user))
            return KvError.UserNotFound;
        if (roleName != Root && !TryGetRole(roleName, out _))
            return KvError.RoleNotFound; // the root role need not exist to be granted
        if (user.Roles.Contains(roleName))
            return KvError.None;

        Store(WithRoles(user, user.Roles.Append(roleName)));
        Bump();
        return KvError.None;
    }

    public KvError RevokeRole(string userName, string roleName)
    {
        if (IsEnabled && userName == Root && roleName == Root)
            return KvError.InvalidAuthManagement;
        if (!TryGetUser(userName, out User? user))
            return KvError.UserNotFound;
        if (!user.Roles.Contains(roleName))
            return KvError.RoleNotGranted;

        Store(WithRoles(user, user.Roles.Where(name => name != roleName)));
        Bump();
        return KvError.None;
    }

    public KvError AddRole(string name)
    {
        if (name.Length == 0)
            return KvError.RoleEmpty;
        if (TryGetRole(name, out _))
            return KvError.RoleAlreadyExists;
        if (IsTooLong(name))
            return KvError.RequestTooLarge;

        Store(new Role { Name = ByteString.CopyFromUtf8(name) }, intended: null);
        Bump();
        return KvError.None;
    }

    /// <summary>Deletes the role and revokes it from all users.</summary>
    public KvError DeleteRole(string name)
    {
        if (IsEnabled && name == Root)
            return KvError.InvalidAuthManagement;
        if (!TryGetRole(name, out Role? role))
            return KvError.RoleNotFound;

        Grow(-AuthSizes.Of(role));
        _backend.Delete(StoreBucket.AuthRoles, Encoding.UTF8.GetBytes(name));
        _view = _view.WithoutRole(name);
        foreach (User user in _view.Users.Values.Where(user => user.Roles.Contains(name)).ToList())
            Store(WithRoles(user, user.Roles.Where(other => other != name)));
        Bump();
        return KvError.None;
    }

    public KvError GrantPermission(string roleName, Permission? permission, EntryRules rules = EntryRules.Etcd)
    {
        if (permission is null)
            return KvError.PermissionNotGiven;
        if (!KeyInterval.IsValid(permission.Key.Span, permission.RangeEnd.Span))
            return KvError.InvalidAuthManagement;
        if (!TryGetRole(roleName, out Role? role))
            return KvError.RoleNotFound;

        // As in etcd, unknown fields are not stored.
        var granted =
            new Permission { PermType = permission.PermType, Key = permission.Key, RangeEnd = permission.RangeEnd };
        Role changed = rules == EntryRules.Etcd
            ? RolePermissions.Grant(role, granted)
            : RolePermissions.Replace(role, permission);
        Role? intended = _view.IntendedRoles.GetValueOrDefault(roleName);
        KeyRights rights = RolePermissions.RightsOf(changed.KeyPermission.Where(held => held.HasRangeOf(granted)));
        if (intended is not null || rights != RolePermissions.RightsOf(granted))
            intended = RolePermissions.Replace(intended ?? role, granted);
        Store(changed, intended);
        Bump();
        return KvError.None;
    }

    public KvError RevokePermission(string roleName, ByteString key, ByteString rangeEnd)
    {
        if (!TryGetRole(roleName, out Role? role))
            return KvError.RoleNotFound;

        var revoked = new Permission { Key = key, RangeEnd = rangeEnd };
        Role changed = RolePermissions.Revoke(role, revoked);
        if (changed.KeyPermission.Count == role.KeyPermission.Count)
            return KvError.PermissionNotGranted;

        Role? intended = _view.IntendedRoles.GetValueOrDefault(roleName);
        Store(changed, intended is null ? null : RolePermissions.Revoke(intended, revoked));
        Bump();
        return KvError.None;
    }

    /// <summary>Replaces all auth data with that of another store. Call on the apply thread.</summary>
    internal void Restore(IBucketReader from, ITokens tokens)
    {
        AuthView next = Load(from);
        if (next.Revision != Revision)
            tokens.DropAll(); // some may have been revoked; clients authenticate again
        foreach ((string name, User before) in _view.Users)
        {
            if (next.Users.GetValueOrDefault(name)?.Password != before.Password)
                _passwordSince.TryRemove(name, out _);
        }

        foreach (string name in next.Users.Keys)
            _passwordSince.TryAdd(name, next.Revision);
        _view = next;
        Volatile.Write(ref _bytes, SizeOf(next));
        OnChanged?.Invoke();
    }

    private static long SizeOf(AuthView view) =>
        view.Users.Values.Sum(AuthSizes.Of) + view.Roles.Values.Sum(AuthSizes.Of);

    private static bool HaveSameRights(Role left, Role right) =>
        RolePermissions.RightsByRange(left).ToHashSet().SetEquals(RolePermissions.RightsByRange(right));

    private static User WithRoles(User user, IEnumerable<string> roles)
    {
        User changed = user.Clone();
        changed.Roles.Clear();
        changed.Roles.AddRange(NameOrder.Sort(roles));
        return changed;
    }

    private static AuthView Load(IBucketReader from)
    {
        var users = ImmutableSortedDictionary.CreateBuilder<string, User>(StringComparer.Ordinal);
        var roles = ImmutableSortedDictionary.CreateBuilder<string, Role>(StringComparer.Ordinal);
        bool isEnabled = false;
        ulong revision = 1;
        from.ForEach(StoreBucket.AuthUsers, (key, value) =>
        {
            User user = DamagedRow.Parse(User.Parser, value, from, StoreBucket.AuthUsers, key);
            RequireName(from, StoreBucket.AuthUsers, key, user.Name);
            users[user.Name.ToStringUtf8()] = user;
        });
        from.ForEach(StoreBucket.AuthRoles, (key, value) =>
        {
            Role role = DamagedRow.Parse(Role.Parser, value, from, StoreBucket.AuthRoles, key);
            RequireName(from, StoreBucket.AuthRoles, key, role.Name);
            roles[role.Name.ToStringUtf8()] = role;
        });
        if (from.TryGet(StoreBucket.Auth, EnabledKey, out byte[] enabled))
            isEnabled = ReadEnabled(from, enabled);
        if (from.TryGet(StoreBucket.Auth, RevisionKey, out byte[] stored))
            revision = ReadRevision(from, stored);
        return new AuthView(isEnabled, revision, users.ToImmutable(), roles.ToImmutable(), intendedRoles: []);
    }

    private static void RequireName(IBucketReader from, StoreBucket bucket, ReadOnlySpan<byte> key, ByteString name)
    {
        if (!key.SequenceEqual(name.Span))
            throw from.Damage(bucket, key, $"\"{name.ToStringUtf8()}\" is stored under the wrong key");
    }

    // Any other value could be a corrupted 1, so it must not disable authentication.
    private static bool ReadEnabled(IBucketReader from, byte[] value) => value switch
    {
        [0] => false,
        [1] => true,
        _ => throw from.Damage(StoreBucket.Auth, EnabledKey,
            $"expected 0 or 1, found {Convert.ToHexStringLower(value)}"),
    };

    private static ulong ReadRevision(IBucketReader from, byte[] value) => value.Length == sizeof(ulong)
        ? BinaryPrimitives.ReadUInt64BigEndian(value)
        : throw from.Damage(StoreBucket.Auth, RevisionKey, $"expected an 8-byte number, found {value.Length} bytes");

    private void Grow(long bytes) => Interlocked.Add(ref _bytes, bytes);

    private void Store(User user)
    {
        Grow(AuthSizes.Of(user) - AuthSizes.Of(_view.Users.GetValueOrDefault(user.Name.ToStringUtf8())));
        _backend.Put(StoreBucket.AuthUsers, user.Name.Span, user.ToByteArray());
        _view = _view.WithUser(user);
    }

    private void Store(Role role, Role? intended)
    {
        Grow(AuthSizes.Of(role) - AuthSizes.Of(_view.Roles.GetValueOrDefault(role.Name.ToStringUtf8())));
        _backend.Put(StoreBucket.AuthRoles, role.Name.Span, role.ToByteArray());
        _view = _view.WithRole(role, intended is null || HaveSameRights(role, intended) ? null : intended);
    }

    private void Bump()
    {
        _view = _view.With(revision: _view.Revision + 1);
        StoreRevision();
        OnChanged?.Invoke();
    }

    private void StoreRevision()
    {
        Span<byte> value = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(value, _view.Revision);
        _backend.Put(StoreBucket.Auth, RevisionKey, value);
    }
}
