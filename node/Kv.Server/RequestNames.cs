using System.Globalization;
using Etcdserverpb;
using Kv.Store;

namespace Kv.Server;

/// <summary>The request names that etcd uses in metrics and log lines: those of the fields of InternalRaftRequest. They
/// are listed here, because building protobuf's descriptors would slow down every start.</summary>
internal static class RequestNames
{
    private const string Unknown = "Unknown";

    /// <summary>The PascalCase name, such as <c>Put</c> or <c>LeaseGrant</c>.</summary>
    public static string Of(int field) =>
        string.Concat(FieldOf(field).Split('_').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    /// <summary>The protobuf field name, such as <c>put</c> or <c>lease_grant</c>.</summary>
    public static string FieldOf(int field) => field switch
    {
        InternalRaftRequest.HeaderFieldNumber => "header",
        InternalRaftRequest.V2FieldNumber => "v2",
        InternalRaftRequest.RangeFieldNumber => "range",
        InternalRaftRequest.PutFieldNumber => "put",
        InternalRaftRequest.DeleteRangeFieldNumber => "delete_range",
        InternalRaftRequest.TxnFieldNumber => "txn",
        InternalRaftRequest.CompactionFieldNumber => "compaction",
        InternalRaftRequest.LeaseGrantFieldNumber => "lease_grant",
        InternalRaftRequest.LeaseRevokeFieldNumber => "lease_revoke",
        InternalRaftRequest.AlarmFieldNumber => "alarm",
        InternalRaftRequest.LeaseCheckpointFieldNumber => "lease_checkpoint",
        InternalRaftRequest.AuthEnableFieldNumber => "auth_enable",
        InternalRaftRequest.AuthDisableFieldNumber => "auth_disable",
        InternalRaftRequest.AuthStatusFieldNumber => "auth_status",
        InternalRaftRequest.AuthenticateFieldNumber => "authenticate",
        InternalRaftRequest.AuthUserAddFieldNumber => "auth_user_add",
        InternalRaftRequest.AuthUserDeleteFieldNumber => "auth_user_delete",
        InternalRaftRequest.AuthUserGetFieldNumber => "auth_user_get",
        InternalRaftRequest.AuthUserChangePasswordFieldNumber => "auth_user_change_password",
        InternalRaftRequest.AuthUserGrantRoleFieldNumber => "auth_user_grant_role",
        InternalRaftRequest.AuthUserRevokeRoleFieldNumber => "auth_user_revoke_role",
        InternalRaftRequest.AuthUserListFieldNumber => "auth_user_list",
        InternalRaftRequest.AuthRoleListFieldNumber => "auth_role_list",
        InternalRaftRequest.AuthRoleAddFieldNumber => "auth_role_add",
        InternalRaftRequest.AuthRoleDeleteFieldNumber => "auth_role_delete",
        InternalRaftRequest.AuthRoleGetFieldNumber => "auth_role_get",
        InternalRaftRequest.AuthRoleGrantPermissionFieldNumber => "auth_role_grant_permission",
        InternalRaftRequest.AuthRoleRevokePermissionFieldNumber => "auth_role_revoke_permission",
        InternalRaftRequest.ClusterVersionSetFieldNumber => "cluster_version_set",
        InternalRaftRequest.ClusterMemberAttrSetFieldNumber => "cluster_member_attr_set",
        InternalRaftRequest.DowngradeInfoSetFieldNumber => "downgrade_info_set",
        InternalRaftRequest.DowngradeVersionTestFieldNumber => "downgrade_version_test",
        _ => Unknown,
    };

    /// <summary>Describes a request's type and size for a log line, without keys or values.</summary>
    public static string Describe(ReadOnlySpan<byte> entry)
    {
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request))
            return "";
        string name = FieldOf(request.Field);
        return name == Unknown
            ? ""
            : string.Create(
                CultureInfo.InvariantCulture, $"header:<ID:{request.Id} > {name}:<size:{request.Body.Length} >");
    }
}
