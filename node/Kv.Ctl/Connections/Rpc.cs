using Etcdserverpb;
using Google.Protobuf;
using Grpc.Health.V1;

namespace Kv.Ctl.Connections;

/// <summary>Names a gRPC method and its message types.</summary>
internal readonly record struct Rpc<TRequest, TResponse>(string Service, string Name)
    where TRequest : class, IMessage
    where TResponse : class, IMessage, new();

/// <summary>The methods that etcdctl calls. It does not use the generated clients, because they call generic virtual
/// methods, for which the native program must build types at run time.</summary>
internal static class Rpc
{
    private const string Keys = "etcdserverpb.KV";
    private const string Watches = "etcdserverpb.Watch";
    private const string Leases = "etcdserverpb.Lease";
    private const string Cluster = "etcdserverpb.Cluster";
    private const string Maintenance = "etcdserverpb.Maintenance";
    private const string Auth = "etcdserverpb.Auth";
    private const string Health = "grpc.health.v1.Health";

    public static Rpc<RangeRequest, RangeResponse> Range => new(Keys, nameof(Range));

    public static Rpc<RangeRequest, RangeStreamResponse> RangeStream => new(Keys, nameof(RangeStream));

    public static Rpc<PutRequest, PutResponse> Put => new(Keys, nameof(Put));

    public static Rpc<DeleteRangeRequest, DeleteRangeResponse> DeleteRange => new(Keys, nameof(DeleteRange));

    public static Rpc<TxnRequest, TxnResponse> Txn => new(Keys, nameof(Txn));

    public static Rpc<CompactionRequest, CompactionResponse> Compact => new(Keys, nameof(Compact));

    public static Rpc<WatchRequest, WatchResponse> Watch => new(Watches, nameof(Watch));

    public static Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant => new(Leases, nameof(LeaseGrant));

    public static Rpc<LeaseRevokeRequest, LeaseRevokeResponse> LeaseRevoke => new(Leases, nameof(LeaseRevoke));

    public static Rpc<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive =>
        new(Leases, nameof(LeaseKeepAlive));

    public static Rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive =>
        new(Leases, nameof(LeaseTimeToLive));

    public static Rpc<LeaseLeasesRequest, LeaseLeasesResponse> LeaseLeases => new(Leases, nameof(LeaseLeases));

    public static Rpc<MemberAddRequest, MemberAddResponse> MemberAdd => new(Cluster, nameof(MemberAdd));

    public static Rpc<MemberRemoveRequest, MemberRemoveResponse> MemberRemove => new(Cluster, nameof(MemberRemove));

    public static Rpc<MemberUpdateRequest, MemberUpdateResponse> MemberUpdate => new(Cluster, nameof(MemberUpdate));

    public static Rpc<MemberListRequest, MemberListResponse> MemberList => new(Cluster, nameof(MemberList));

    public static Rpc<MemberPromoteRequest, MemberPromoteResponse> MemberPromote => new(Cluster, nameof(MemberPromote));

    public static Rpc<AlarmRequest, AlarmResponse> Alarm => new(Maintenance, nameof(Alarm));

    public static Rpc<StatusRequest, StatusResponse> Status => new(Maintenance, nameof(Status));

    public static Rpc<DefragmentRequest, DefragmentResponse> Defragment => new(Maintenance, nameof(Defragment));

    public static Rpc<HashKVRequest, HashKVResponse> HashKV => new(Maintenance, nameof(HashKV));

    public static Rpc<SnapshotRequest, SnapshotResponse> Snapshot => new(Maintenance, nameof(Snapshot));

    public static Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader => new(Maintenance, nameof(MoveLeader));

    public static Rpc<DowngradeRequest, DowngradeResponse> Downgrade => new(Maintenance, nameof(Downgrade));

    public static Rpc<AuthEnableRequest, AuthEnableResponse> AuthEnable => new(Auth, nameof(AuthEnable));

    public static Rpc<AuthDisableRequest, AuthDisableResponse> AuthDisable => new(Auth, nameof(AuthDisable));

    public static Rpc<AuthStatusRequest, AuthStatusResponse> AuthStatus => new(Auth, nameof(AuthStatus));

    public static Rpc<AuthenticateRequest, AuthenticateResponse> Authenticate => new(Auth, nameof(Authenticate));

    public static Rpc<AuthUserAddRequest, AuthUserAddResponse> UserAdd => new(Auth, nameof(UserAdd));

    public static Rpc<AuthUserGetRequest, AuthUserGetResponse> UserGet => new(Auth, nameof(UserGet));

    public static Rpc<AuthUserListRequest, AuthUserListResponse> UserList => new(Auth, nameof(UserList));

    public static Rpc<AuthUserDeleteRequest, AuthUserDeleteResponse> UserDelete => new(Auth, nameof(UserDelete));

    public static Rpc<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse> UserChangePassword =>
        new(Auth, nameof(UserChangePassword));

    public static Rpc<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse> UserGrantRole =>
        new(Auth, nameof(UserGrantRole));

    public static Rpc<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse> UserRevokeRole =>
        new(Auth, nameof(UserRevokeRole));

    public static Rpc<AuthRoleAddRequest, AuthRoleAddResponse> RoleAdd => new(Auth, nameof(RoleAdd));

    public static Rpc<AuthRoleGetRequest, AuthRoleGetResponse> RoleGet => new(Auth, nameof(RoleGet));

    public static Rpc<AuthRoleListRequest, AuthRoleListResponse> RoleList => new(Auth, nameof(RoleList));

    public static Rpc<AuthRoleDeleteRequest, AuthRoleDeleteResponse> RoleDelete => new(Auth, nameof(RoleDelete));

    public static Rpc<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse> RoleGrantPermission =>
        new(Auth, nameof(RoleGrantPermission));

    public static Rpc<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse> RoleRevokePermission =>
        new(Auth, nameof(RoleRevokePermission));

    public static Rpc<HealthCheckRequest, HealthCheckResponse> Check => new(Health, nameof(Check));
}
