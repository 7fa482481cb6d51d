using Etcdserverpb;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Adds authentication, a KvUser, their controller and the users in the store to the world of a cluster. A
/// restore brings back a store in which only root exists.</summary>
internal sealed class SimulatedAuth : CallInvoker, IMemberCalls
{
    private readonly Harness _world;
    private readonly Dictionary<string, (string Password, HashSet<string> Roles)> _users = [];
    private readonly HashSet<string> _roles = [];
    private (ClusterReconciler Of, AuthReconciler It)? _controller;
    private ulong _revision;
    private int _discards;

    public SimulatedAuth(Harness world)
    {
        _world = world;
        world.Change(cluster => cluster.Spec.Auth = new AuthSpec { Enabled = true });
        world.Api.Add(new V1KvUser
        {
            Metadata = new V1ObjectMeta { Name = "shop", NamespaceProperty = "default" },
            Spec = new KvUserSpec { Cluster = "demo" },
        });
    }

    public OperatorDefaults Defaults { get; init; } = new();

    /// <summary>Whether the controller's cache lacks all KvUsers.</summary>
    public bool IsCacheEmpty { get; set; }

    /// <summary>Whether authentication is on, and the store accepts what the KvUser's Secret holds.</summary>
    public bool IsSettled => _world.Members.NeedsLogin && _discards == _world.Members.Discards &&
        _world.Api.All<V1Secret>().SingleOrDefault(each => each.Name() == "shop") is { } secret &&
        _users.TryGetValue("shop", out var user) && user.Password == secret.Text("password") && user.Roles.Count == 1;

    public string PasswordOf(string user) => _users[user].Password;

    public bool Has(string user) => _users.ContainsKey(user);

    /// <summary>Adds a user that the store's initial data has.</summary>
    public void AddUser(string user, string password) =>
        Apply(new AuthUserAddRequest { Name = user, Password = password });

    /// <summary>Changes a password as another client would.</summary>
    public void SetPassword(string user, string password) =>
        Apply(new AuthUserChangePasswordRequest { Name = user, Password = password });

    /// <summary>The controller forgets what it knows whenever the operator restarts.</summary>
    public Task PassAsync(ClusterReconciler clusters, IClusterObjects cached, ISnapshotEvents events)
    {
        if (_controller?.Of != clusters)
            _controller = (clusters, new(_world.Api, cached, clusters, this, events, Defaults, _world.Clock));
        return _controller.Value.It.ReconcileAsync(
            _world.Api.CopyOf(_world.Cluster!), IsCacheEmpty ? [] : _world.Api.All<V1KvUser>(), CancellationToken.None);
    }

    public async Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> send,
        CancellationToken cancellationToken)
    {
        if (!_world.Members.IsUp(member.Member) || !_world.Members.HasQuorum())
            throw new MemberCallException($"{member.Member} could not {what}");
        if (_discards != _world.Members.Discards)
        {
            _users.Clear();
            _roles.Clear();
            (_users["root"], _discards, _revision) = (("old", ["root"]), _world.Members.Discards, 1);
        }

        if (_users.Count == 0 && FindInitialRootPassword() is { } password)
            (_users["root"], _world.Members.NeedsLogin) = ((password, ["root"]), true);

        try
        {
            return await send(this, default);
        }
        catch (RpcException exception)
        {
            throw new MemberCallException($"{member.Member} could not {what}: {exception.Status.Detail}");
        }
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var call = new Call(method.Name) { IsToMember = true };
        var response = (TResponse)(Answer(request) ?? _world.CallFaultInjector.Write(call, () =>
        {
            Apply(request);
            return Activator.CreateInstance<TResponse>();
        }));
        return new(Task.FromResult(response), Task.FromResult(new Metadata()), () => default, () => [], () => { });
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) => throw new NotSupportedException();

    /// <summary>Returns the password with which the first member has created root; null if it has not.</summary>
    private string? FindInitialRootPassword()
    {
        V1SecretKeySelector? source = _world.Api.All<V1Pod>().SelectMany(pod => pod.Spec?.Containers?[0].Env ?? [])
            .FirstOrDefault(each => each.Name == "KV_INITIAL_ROOT_PASSWORD")?.ValueFrom.SecretKeyRef;
        return _world.Api.All<V1Secret>().FirstOrDefault(each => each.Name() == source?.Name)?.Text(source!.Key);
    }

    /// <summary>Null for a request that changes something.</summary>
    private object? Answer(object request) => request switch
    {
        AuthStatusRequest => new AuthStatusResponse { Enabled = _world.Members.NeedsLogin, AuthRevision = _revision },
        AuthUserListRequest => new AuthUserListResponse { Users = { _users.Keys } },
        AuthRoleListRequest => new AuthRoleListResponse { Roles = { _roles } },
        AuthUserGetRequest get => new AuthUserGetResponse { Roles = { _users[get.Name].Roles } },
        AuthRoleGetRequest => new AuthRoleGetResponse(),
        AuthenticateRequest login => _users.GetValueOrDefault(login.Name).Password == login.Password
            ? new AuthenticateResponse()
            : throw new RpcException(new Status(StatusCode.InvalidArgument, "authentication failed")),
        _ => null,
    };

    private void Apply(object request)
    {
        _revision += request is AuthEnableRequest ? 0UL : 1UL;
        bool isDone = request switch
        {
            AuthUserAddRequest add => _users.TryAdd(add.Name, (add.Password, [])),
            AuthUserDeleteRequest delete => _users.Remove(delete.Name),
            AuthUserChangePasswordRequest change =>
                _users.Remove(change.Name, out var old) && _users.TryAdd(change.Name, (change.Password, old.Roles)),
            AuthUserGrantRoleRequest grant => _users[grant.User].Roles.Add(grant.Role),
            AuthRoleAddRequest add => _roles.Add(add.Name),
            AuthRoleDeleteRequest delete => _roles.Remove(delete.Role),
            AuthRoleGrantPermissionRequest grant => _roles.Contains(grant.Name),
            AuthDisableRequest => !(_world.Members.NeedsLogin = false),
            AuthEnableRequest => _world.Members.NeedsLogin = _users.ContainsKey("root"),
            _ => throw new NotSupportedException(request.GetType().Name),
        };
        if (!isDone)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, $"{request} does not apply"));
    }
}
