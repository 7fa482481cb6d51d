using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Server.Consensus;
using Kv.Server.Maintenance;
using Kv.Server.Tokens;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>The Auth service. Passwords are hashed before a request is proposed, so other members never see them. They
/// are also cleared from the request, so they cannot leak if the request is later written to a diagnostic log
/// (CVE-2021-28235).</summary>
internal sealed class AuthGrpcService(
    RequestProposer log,
    LinearizableReads reads,
    AuthStore auth,
    AuthRoom room,
    Authorizer authorizer,
    ResponseHeaders headers,
    UserLogins logins,
    TimeProvider time,
    Random random) : Auth.AuthBase
{
    private const int GrantAttemptsMax = 10;

    // The length of a bcrypt hash in Base64.
    private const int LoggedHashLength = 80;

    private static readonly TimeSpan TimerResolution = TimeSpan.FromMilliseconds(10);

    // A change of permissions is planned from the role as it is, so no other change may come in between.
    private readonly OneAtATime _changingPermissions = new();

    public override async Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context)
    {
        var logged = new InternalRaftRequest { AuthEnable = request };
        return new AuthEnableResponse { Header = await LogAsync(logged, context) };
    }

    public override async Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context)
    {
        var logged = new InternalRaftRequest { AuthDisable = request };
        return new AuthDisableResponse { Header = await LogAsync(logged, context) };
    }

    public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
    {
        // The plugin asks this before it saves a snapshot, which must work without a quorum too.
        _ = await reads.TryConfirmAsync(time);
        authorizer.RefuseInvalidToken(context); // no token is required
        return new AuthStatusResponse
        {
            Header = headers.Now(),
            Enabled = auth.IsEnabled,
            AuthRevision = auth.Revision,
        };
    }

    public override async Task<AuthenticateResponse> Authenticate(
        AuthenticateRequest request, ServerCallContext context)
    {
        string password = request.Password;
        request.Password = "";

        // If the password changes before the token is issued, the old password would grant access. So the check is
        // repeated whenever the auth revision has changed.
        ulong checkedAt;
        AuthenticateResponse response;
        do
        {
            await reads.ConfirmAsync(); // this member may not have applied the new user yet
            if (!auth.IsEnabled)
                throw GrpcErrors.ToException(KvError.AuthNotEnabled);
            checkedAt = auth.Revision;
            await CheckPasswordAsync(request.Name, password, context.CancellationToken);
            response = await IssueAsync(request.Name, checkedAt);
        }
        while (checkedAt != auth.Revision);

        return response;
    }

    public override async Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);
        string password = request.Password;
        request.Password = "";
        RefuseLongName(request.Name);
        if (request.Options is not { NoPassword: true })
            request.HashedPassword = await HashAsync(password, request.HashedPassword, context);
        bool exists = auth.TryGetUser(request.Name, out _);
        using AuthRoom.Reservation reserved = room.Reserve(exists ? 0 : AuthSizes.OfItem(request));
        var logged = new InternalRaftRequest { AuthUserAdd = request };
        return new AuthUserAddResponse { Header = await LogAsync(logged, caller) };
    }

    public override async Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context)
    {
        await reads.ConfirmAsync();
        Caller caller = authorizer.Identify(context);
        if (caller.UserName != request.Name || caller.UserName.Length == 0)
            authorizer.RequireRootAfterCatchUp(context);
        if (!auth.TryGetUser(request.Name, out User? user))
            throw GrpcErrors.ToException(KvError.UserNotFound);
        return new AuthUserGetResponse { Header = headers.Now(), Roles = { user.Roles } };
    }

    public override async Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context)
    {
        await reads.ConfirmAsync();
        authorizer.RequireRootAfterCatchUp(context);
        return new AuthUserListResponse { Header = headers.Now(), Users = { NameOrder.Sort(auth.UserNames) } };
    }

    public override async Task<AuthUserDeleteResponse> UserDelete(
        AuthUserDeleteRequest request, ServerCallContext context)
    {
        var logged = new InternalRaftRequest { AuthUserDelete = request };
        return new AuthUserDeleteResponse { Header = await LogAsync(logged, context) };
    }

    public override async Task<AuthUserChangePasswordResponse> UserChangePassword(
        AuthUserChangePasswordRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);

        // If the request has no password, the hash sent by the client is proposed. If there is no hash either, no
        // password will match.
        string password = request.Password;
        request.Password = "";
        if (password.Length > 0)
            request.HashedPassword = await HashForChangeAsync(request, password, context);
        else
            request.HashedPassword = ToPlainBase64(request);

        // A client may send any bytes as the hash.
        using AuthRoom.Reservation reserved = room.Reserve(request.HashedPassword.Length - LoggedHashLength);
        var logged = new InternalRaftRequest { AuthUserChangePassword = request };
        return new AuthUserChangePasswordResponse { Header = await LogAsync(logged, caller) };
    }

    public override async Task<AuthUserGrantRoleResponse> UserGrantRole(
        AuthUserGrantRoleRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);
        bool isHeld = auth.TryGetUser(request.User, out User? user) && user.Roles.Contains(request.Role);
        using AuthRoom.Reservation reserved = room.Reserve(isHeld ? 0 : AuthSizes.OfGrantedRole(request.Role));
        var logged = new InternalRaftRequest { AuthUserGrantRole = request };
        return new AuthUserGrantRoleResponse { Header = await LogAsync(logged, caller) };
    }

    public override async Task<AuthUserRevokeRoleResponse> UserRevokeRole(
        AuthUserRevokeRoleRequest request, ServerCallContext context)
    {
        var logged = new InternalRaftRequest { AuthUserRevokeRole = request };
        return new AuthUserRevokeRoleResponse { Header = await LogAsync(logged, context) };
    }

    public override async Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);
        RefuseLongName(request.Name);
        bool exists = auth.TryGetRole(request.Name, out _);
        using AuthRoom.Reservation reserved = room.Reserve(exists ? 0 : AuthSizes.OfItem(request));
        var logged = new InternalRaftRequest { AuthRoleAdd = request };
        return new AuthRoleAddResponse { Header = await LogAsync(logged, caller) };
    }

    public override async Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context)
    {
        await reads.ConfirmAsync();
        Caller caller = authorizer.Identify(context);
        bool isOwn = auth.TryGetUser(caller.UserName, out User? user) && user.Roles.Contains(request.Role);
        if (!isOwn)
            authorizer.RequireRootAfterCatchUp(context);
        if (!auth.TryGetRole(request.Role, out Role? role))
            throw GrpcErrors.ToException(KvError.RoleNotFound);

        var response = new AuthRoleGetResponse { Header = headers.Now() };
        if (request.Role == AuthStore.Root)
            response.Perm.Add(Everything());
        else
            response.Perm.AddRange(role.KeyPermission);
        return response;
    }

    public override async Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context)
    {
        await reads.ConfirmAsync();
        authorizer.RequireRootAfterCatchUp(context);
        return new AuthRoleListResponse { Header = headers.Now(), Roles = { NameOrder.Sort(auth.RoleNames) } };
    }

    public override async Task<AuthRoleDeleteResponse> RoleDelete(
        AuthRoleDeleteRequest request, ServerCallContext context)
    {
        var logged = new InternalRaftRequest { AuthRoleDelete = request };
        return new AuthRoleDeleteResponse { Header = await LogAsync(logged, context) };
    }

    public override async Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(
        AuthRoleGrantPermissionRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);
        using OneAtATime.Exit exit = await _changingPermissions.EnterAsync(context.CancellationToken);
        auth.TryGetRole(request.Name, out Role? role);
        using AuthRoom.Reservation reserved = room.Reserve(GrowthOf(role, request.Perm));
        for (int attempt = 0; attempt < GrantAttemptsMax; attempt++)
        {
            long start = time.GetTimestamp();
            await LogStepsAsync(PermissionPlan.ForGrant(role, request), caller);

            // The steps of a grant through another member can come between these, and leave both types. The grant
            // that ends last always sees that. If both see it and repeat their steps at once, they stay in lockstep.
            if (HasSeveralTypes())
                await Task.Delay(PauseAfterCollision(attempt, time.GetElapsedTime(start)), time);
            if (!HasSeveralTypes())
                return new AuthRoleGrantPermissionResponse { Header = headers.Now() };
        }

        throw new RpcException(new Status(
            StatusCode.Aborted, "etcdserver: other grants keep changing this permission; repeat the grant"));

        bool HasSeveralTypes() =>
            auth.TryGetRole(request.Name, out role) && RolePermissions.HasSeveralTypes(role, request.Perm);
    }

    public override async Task<AuthRoleRevokePermissionResponse> RoleRevokePermission(
        AuthRoleRevokePermissionRequest request, ServerCallContext context)
    {
        Caller caller = await RequireRootAsync(context);
        using OneAtATime.Exit exit = await _changingPermissions.EnterAsync(context.CancellationToken);
        var range = new Permission { Key = request.Key, RangeEnd = request.RangeEnd };
        if (auth.TryGetRole(request.Role, out Role? role))
            await LogStepsAsync(PermissionPlan.RemoveAbandonedBridge(role, range), caller);
        var logged = new InternalRaftRequest { AuthRoleRevokePermission = request };
        return new AuthRoleRevokePermissionResponse { Header = await LogAsync(logged, caller) };
    }

    private Task<string> HashAsync(string password, string offered, ServerCallContext context) =>
        logins.Passwords.HashAsync(password, offered, context.CancellationToken);

    /// <summary>Each new hash has a new salt. So if the user already has this password, its stored hash is proposed
    /// again. Each member compares the proposed hash with the stored one, and keeps the user's calls open if they are
    /// equal.</summary>
    private async Task<string> HashForChangeAsync(
        AuthUserChangePasswordRequest request, string password, ServerCallContext context)
    {
        string hash = await HashAsync(password, request.HashedPassword, context);
        if (!auth.TryGetUser(request.Name, out User? user) || !logins.Passwords.IsAffordable(user.Password.Span))
            return hash;
        bool isSame = await logins.Passwords.VerifyPasswordAsync(
            password, user.Password.ToStringUtf8(), context.CancellationToken);
        return isSame ? user.Password.ToBase64() : hash;
    }

    /// <summary>etcd and earlier releases disagree about some malformed hashes, so none may reach the log. The caller
    /// gets the answer that etcd would give.</summary>
    private string ToPlainBase64(AuthUserChangePasswordRequest request)
    {
        if (LoggedPassword.TryDecode(request.HashedPassword, out byte[] hash))
            return Convert.ToBase64String(hash);
        if (!auth.TryGetUser(request.Name, out User? user))
            throw GrpcErrors.ToException(KvError.UserNotFound);
        return user.Options is { NoPassword: true }
            ? ""
            : throw GrpcErrors.ToException(KvError.PasswordGivenForNoPasswordUser);
    }

    private static void RefuseLongName(string name)
    {
        if (AuthStore.IsTooLong(name))
            throw GrpcErrors.ToException(KvError.RequestTooLarge);
    }

    /// <summary>A random pause that is long enough to part two grants whose steps take this time.</summary>
    private TimeSpan PauseAfterCollision(int attempt, TimeSpan steps) =>
        (steps + TimerResolution) * (attempt + 1) * random.NextDouble();

    private static long GrowthOf(Role? role, Permission? granted)
    {
        if (role is null || granted is null)
            return 0;
        return role.KeyPermission.Any(held => held.HasRangeOf(granted)) ? 0 : AuthSizes.OfItem(granted);
    }

    // The root role has no stored permissions: it may do everything.
    private static Permission Everything() => new()
    {
        PermType = Permission.Types.Type.Readwrite,
        RangeEnd = ByteString.CopyFrom(0),
    };

    private async Task CheckPasswordAsync(string name, string password, CancellationToken cancellationToken)
    {
        bool isUser = auth.TryGetUser(name, out User? user);
        if (isUser && user!.Options is { NoPassword: true })
            throw GrpcErrors.ToException(KvError.PasswordGivenForNoPasswordUser);
        string? hash = isUser && !user!.Password.IsEmpty ? user.Password.ToStringUtf8() : null;
        if (!await logins.Passwords.VerifyPasswordAsync(password, hash, cancellationToken))
            throw GrpcErrors.ToException(KvError.AuthFailed);
    }

    private async Task<AuthenticateResponse> IssueAsync(string name, ulong checkedAt)
    {
        if (logins.Tokens.Sign(name, checkedAt) is { } signed)
            return new AuthenticateResponse { Header = headers.Now(), Token = signed };
        var proposed = new InternalAuthenticateRequest { Name = name, SimpleToken = SimpleTokens.NewPrefix() };
        (AuthenticateResponse response, long revision) =
            await log.ProposeAsync<AuthenticateResponse>(new InternalRaftRequest { Authenticate = proposed });
        response.Header = headers.At(revision);
        return response;
    }

    private async Task<ResponseHeader> LogAsync(InternalRaftRequest request, ServerCallContext context) =>
        await LogAsync(request, await RequireRootAsync(context));

    private async Task<ResponseHeader> LogAsync(InternalRaftRequest request, Caller caller)
    {
        // etcd applies these entries in spite of a seal, so this member must too. One that follows the seal in the log
        // may not reach the standby, and is not acknowledged.
        GrpcErrors.ThrowIfRefused(log.IsSealed ? KvError.Sealed : KvError.None);
        long revision = (await log.ProposeAsync(request, caller)).Revision;
        GrpcErrors.ThrowIfRefused(log.IsSealed ? KvError.Sealed : KvError.None);
        return headers.At(revision);
    }

    // The steps go on if the client leaves, so that only a failure can leave a change half done.
    private async Task LogStepsAsync(IEnumerable<InternalRaftRequest> steps, Caller caller)
    {
        GrpcErrors.ThrowIfRefused(log.IsSealed ? KvError.Sealed : KvError.None);
        foreach (InternalRaftRequest step in steps)
        {
            try
            {
                await LogAsync(step, caller);
            }
            catch (RpcException refusal) when (refusal.Status.Detail == KvErrorTable.Text(KvError.PermissionNotGranted))
            {
                // A call to another member has just revoked the same permission.
            }
        }
    }

    // Rejects non-root callers before they cause any work or log entries. Waits for a read index first, because this
    // member may not have applied a recent role grant yet.
    private async Task<Caller> RequireRootAsync(ServerCallContext context)
    {
        await reads.ConfirmAsync();
        return authorizer.RequireRootAfterCatchUp(context);
    }
}
