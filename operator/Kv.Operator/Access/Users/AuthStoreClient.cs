using System.Text;
using Authpb;
using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Users;

/// <summary>Reads and changes the users and roles of one cluster. Every failure throws
/// <see cref="MemberCallException"/>. Thread-safe.</summary>
internal sealed class AuthStoreClient(IMemberCalls calls, MemberEndpoint member, CancellationToken cancellation)
{
    /// <summary>The bcrypt cost for generated passwords, which is the lowest possible. A generated password has 192
    /// random bits, so a slow hash would add no protection.</summary>
    private const int LowestCost = 4;

    private long _changes;

    /// <summary>The number of changes that this client has made, each of which has raised etcd's auth revision by
    /// one.</summary>
    public ulong Changes => (ulong)Interlocked.Read(ref _changes);

    /// <summary>Whether several changes may be sent at once. They may not if the operator's token is a JWT, because
    /// each change would invalidate that token for the other calls in flight. The kind of token is known only after the
    /// first call.</summary>
    public bool AllowsParallelCalls => member.Login is not { HasJwt: true };

    public Task<AuthStatusResponse> StatusAsync() =>
        AskAsync("say whether authentication is on", (auth, call) => auth.AuthStatusAsync(new(), call));

    public async Task<HashSet<string>> UsersAsync() =>
        [.. (await AskAsync("list the users", (auth, call) => auth.UserListAsync(new(), call))).Users];

    public async Task<HashSet<string>> RolesAsync() =>
        [.. (await AskAsync("list the roles", (auth, call) => auth.RoleListAsync(new(), call))).Roles];

    public async Task<IList<string>> RolesOfAsync(string user) =>
        (await AskAsync($"read the user {user}", (auth, call) => auth.UserGetAsync(new() { Name = user }, call))).Roles;

    public async Task<IList<Permission>> PermissionsOfAsync(string role) =>
        (await AskAsync($"read the role {role}", (auth, call) => auth.RoleGetAsync(new() { Role = role }, call))).Perm;

    /// <summary>Tests whether a user has the given password, by logging in as that user. This works only while
    /// authentication is on.</summary>
    public Task<bool> HasPasswordAsync(string user, string password) => calls.CallAsync(
        member,
        $"check the password of {user}",
        async (invoker, call) =>
        {
            try
            {
                await new Auth.AuthClient(invoker).AuthenticateAsync(
                    new() { Name = user, Password = password }, call.WithHeaders([]));
                return true;
            }
            catch (RpcException exception) when (Logins.IsWrongPassword(exception))
            {
                return false;
            }
        },
        cancellation);

    /// <summary>Creates an etcd user without any roles.</summary>
    /// <param name="password">The user's password; null for a user that logs in only with a certificate.</param>
    public Task AddUserAsync(string user, string? password)
    {
        var request = new AuthUserAddRequest
        {
            Name = user,
            Password = password ?? "",
            HashedPassword = QuickHashOf(password),
            Options = new UserAddOptions { NoPassword = password is null },
        };
        return ChangeAsync($"add the user {user}", (auth, call) => auth.UserAddAsync(request, call));
    }

    /// <summary>Changes a user's password.</summary>
    public Task SetPasswordAsync(string user, string password)
    {
        var request = new AuthUserChangePasswordRequest
        {
            Name = user,
            Password = password,
            HashedPassword = QuickHashOf(password),
        };
        return ChangeAsync($"set the password of {user}", (auth, call) => auth.UserChangePasswordAsync(request, call));
    }

    public Task DeleteUserAsync(string user) =>
        ChangeAsync($"delete the user {user}", (auth, call) => auth.UserDeleteAsync(new() { Name = user }, call));

    public Task AddRoleAsync(string role) =>
        ChangeAsync($"add the role {role}", (auth, call) => auth.RoleAddAsync(new() { Name = role }, call));

    public Task DeleteRoleAsync(string role) =>
        ChangeAsync($"delete the role {role}", (auth, call) => auth.RoleDeleteAsync(new() { Role = role }, call));

    public Task GrantRoleAsync(string user, string role) => ChangeAsync(
        $"give {user} the role {role}",
        (auth, call) => auth.UserGrantRoleAsync(new() { User = user, Role = role }, call));

    public Task RevokeRoleAsync(string user, string role) => ChangeAsync(
        $"take the role {role} from {user}",
        (auth, call) => auth.UserRevokeRoleAsync(new() { Name = user, Role = role }, call));

    public Task GrantAsync(string role, Permission permission) => ChangeAsync(
        $"add a permission to {role}",
        (auth, call) => auth.RoleGrantPermissionAsync(new() { Name = role, Perm = permission }, call));

    public Task RevokeAsync(string role, Permission permission) => ChangeAsync(
        $"remove a permission from {role}",
        (auth, call) => auth.RoleRevokePermissionAsync(
            new() { Role = role, Key = permission.Key, RangeEnd = permission.RangeEnd }, call));

    public Task SwitchAsync(bool isOn) => isOn
        ? AskAsync("turn authentication on", (auth, call) => auth.AuthEnableAsync(new(), call))
        : ChangeAsync("turn authentication off", (auth, call) => auth.AuthDisableAsync(new(), call));

    /// <summary>Returns a cheap bcrypt hash for a generated password, and an empty text for any other. kv-node stores
    /// it instead of computing a slow hash. A member that does not accept it computes its own.</summary>
    private static string QuickHashOf(string? password) => password is not null && GeneratedLogins.IsGenerated(password)
        ? Convert.ToBase64String(Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, LowestCost)))
        : "";

    private async Task ChangeAsync<T>(string what, Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call)
    {
        await AskAsync(what, call);
        Interlocked.Increment(ref _changes);
    }

    private Task<T> AskAsync<T>(string what, Func<Auth.AuthClient, CallOptions, AsyncUnaryCall<T>> call) =>
        calls.CallAsync(
            member, what, async (invoker, options) => await call(new Auth.AuthClient(invoker), options), cancellation);
}
