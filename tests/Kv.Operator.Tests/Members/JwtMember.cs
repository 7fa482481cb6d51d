using System.Collections.Concurrent;
using System.Net;
using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Operator.Access.Users;
using Kv.Operator.Members;

namespace Kv.Operator.Tests.Members;

/// <summary>A member that records changes of users and roles. Each change makes its tokens stale.</summary>
internal sealed class JwtMember : Auth.AuthBase, IAsyncDisposable
{
    private readonly GrpcServer _server = new(new GrpcServerOptions());
    private readonly MemberChannels _channels = TestMembers.Channels();
    private int _refusals;

    public ConcurrentQueue<string> Changes { get; } = new();

    /// <summary>The permissions of every role.</summary>
    public AuthRoleGetResponse Role { get; } = new();

    /// <summary>The number of logins that another client's change will follow at once.</summary>
    public int OvertakenLogins { get; set; }

    public int Refusals => _refusals;

    private string Token => $"header.{Changes.Count}.signature";

    public async Task<AuthStoreClient> StartAsync()
    {
        _server.Add(Auth.BindService(this));
        _server.Add(Maintenance.BindService(new LoginChecks(this)));
        await _server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        var member = new MemberEndpoint("demo-0", new Uri($"http://{_server.EndPoints[0]}"), "localhost")
        {
            Login = new MemberLogin("operator", "password"),
        };
        return new AuthStoreClient(TestMembers.Client(_channels), member, CancellationToken.None);
    }

    public override Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context)
    {
        var response = new AuthenticateResponse { Token = Token };
        if (OvertakenLogins-- > 0)
            Changes.Enqueue("another client's change");
        return Task.FromResult(response);
    }

    public override Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthUserListResponse());

    public override Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthRoleListResponse());

    public override Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthUserGetResponse { Roles = { "manual" } });

    public override Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context) =>
        AnswerAsync(context, Role);

    public override Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthUserAddResponse(), $"add {request.Name}");

    public override Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthRoleAddResponse(), $"add {request.Name}");

    public override Task<AuthUserGrantRoleResponse> UserGrantRole(
        AuthUserGrantRoleRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthUserGrantRoleResponse(), $"grant {request.Role}");

    public override Task<AuthUserRevokeRoleResponse> UserRevokeRole(
        AuthUserRevokeRoleRequest request, ServerCallContext context) =>
        AnswerAsync(context, new AuthUserRevokeRoleResponse(), $"revoke {request.Role}");

    public override Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(
        AuthRoleGrantPermissionRequest request, ServerCallContext context) => AnswerAsync(
        context, new AuthRoleGrantPermissionResponse(), $"{request.Perm.PermType} {request.Perm.Key.ToStringUtf8()}");

    public async ValueTask DisposeAsync()
    {
        _channels.Dispose();
        await _server.DisposeAsync();
    }

    private static RpcException Stale() => new(new Status(StatusCode.InvalidArgument, "revision of auth store is old"));

    private bool IsCurrent(ServerCallContext context) => context.RequestHeaders.GetValue("token") == Token;

    private Task<T> AnswerAsync<T>(ServerCallContext context, T response, string? change = null)
    {
        if (!IsCurrent(context))
        {
            Interlocked.Increment(ref _refusals);
            throw Stale();
        }

        if (change is not null)
            Changes.Enqueue(change);
        return Task.FromResult(response);
    }

    private sealed class LoginChecks(JwtMember member) : Maintenance.MaintenanceBase
    {
        public override Task<StatusResponse> Status(StatusRequest request, ServerCallContext context) =>
            member.IsCurrent(context) ? Task.FromResult(new StatusResponse()) : throw Stale();
    }
}
