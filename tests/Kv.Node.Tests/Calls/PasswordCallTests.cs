using Etcdserverpb;
using Grpc.Core;
using Kv.Replication;
using Kv.Server;
using Kv.Store;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests setting passwords and logging in through the Auth service.</summary>
public sealed class PasswordCallTests
{
    /// <summary>This matches etcd 3.6 and later. etcd 3.5 accepts a login with an empty password.</summary>
    [Fact]
    public async Task An_empty_password_never_authenticates()
    {
        await using CallServer server = await StartAsync();
        AuthUserChangePasswordRequest change = await ChangeAsync(server, new() { Name = "u", Password = "" });
        Assert.Equal("", change.HashedPassword);
        await LogInAsync(server, "", KvError.AuthFailed);
    }

    [Fact]
    public async Task A_hash_that_is_given_in_place_of_a_password_is_taken()
    {
        await using CallServer server = await StartAsync();
        var hashed = new AuthUserChangePasswordRequest { Name = "u", HashedPassword = "aGFzaA==" };
        Assert.Equal(hashed, await ChangeAsync(server, hashed));
    }

    /// <summary>This member may lag: another member may have acknowledged AuthEnable before the login arrived.
    /// </summary>
    [Fact]
    public async Task Authenticate_checks_whether_auth_is_enabled_with_a_linearizable_read()
    {
        await using CallServer server = await CallServer.StartAsync();
        AsyncUnaryCall<AuthenticateResponse> login = server.Users.AuthenticateAsync(new() { Name = "u" });
        ReadBatch round = await server.NextRoundAsync();
        server.TurnAuthOn();
        round.Finish(ReadOutcome.Confirmed);
        await RefusesAsync(KvError.AuthFailed, login);
    }

    private static async Task<CallServer> StartAsync()
    {
        CallServer server = await CallServer.StartAsync();
        server.TurnAuthOn();
        return server;
    }

    // Returns the request as it was proposed.
    private static async Task<AuthUserChangePasswordRequest> ChangeAsync(
        CallServer server, AuthUserChangePasswordRequest change)
    {
        AsyncUnaryCall<AuthUserChangePasswordResponse> call =
            server.Users.UserChangePasswordAsync(change, CallServer.As("root"));
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        InternalRaftRequest logged = await server.ApplyNextAsync();
        await call.ResponseAsync.WaitAsync(Eventually.Deadline);
        return logged.AuthUserChangePassword;
    }

    private static async Task LogInAsync(CallServer server, string password, KvError error)
    {
        AsyncUnaryCall<AuthenticateResponse> login =
            server.Users.AuthenticateAsync(new() { Name = "u", Password = password });
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        await RefusesAsync(error, login);
    }

    private static async Task RefusesAsync<T>(KvError error, AsyncUnaryCall<T> call)
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() =>
            call.ResponseAsync.WaitAsync(Eventually.Deadline));
        Assert.Equal(GrpcErrors.ToStatus(error), thrown.Status);
    }
}
