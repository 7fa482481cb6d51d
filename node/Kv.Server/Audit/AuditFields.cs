using Etcdserverpb;
using Kv.Store;
using V3electionpb;
using V3lockpb;

namespace Kv.Server.Audit;

/// <summary>Adds the details of a request to its audit line. Only the fields listed here are logged, so that a value,
/// password or token cannot leak through a new field of a message.</summary>
internal static class AuditFields
{
    /// <param name="request">The message of a typed method.</param>
    public static void AddRequest(AuditLine line, object request)
    {
        switch (request)
        {
            case CompactionRequest compaction:
                line.Number("compactRevision"u8, compaction.Revision);
                break;
            case LeaseGrantRequest grant:
                line.Number("ttl"u8, grant.TTL);
                line.Id("requestedLease"u8, grant.ID);
                break;
            case LeaseRevokeRequest revoke:
                line.Id("lease"u8, revoke.ID);
                break;
            case AlarmRequest alarm:
                line.Text("action"u8, $"{alarm.Action} {alarm.Alarm}");
                line.Id("member"u8, alarm.MemberID);
                break;
            case DowngradeRequest downgrade:
                line.Text("action"u8, $"{downgrade.Action} {downgrade.Version}".TrimEnd());
                break;
            case AuthRoleGrantPermissionRequest { Perm: { } permission }:
                line.Text("action"u8, $"{permission.PermType}");
                AddKeys(line, new KeyRange(permission.Key.Span, permission.RangeEnd.Span));
                break;
            case AuthRoleRevokePermissionRequest revoked:
                AddKeys(line, new KeyRange(revoked.Key.Span, revoked.RangeEnd.Span));
                break;
        }

        line.Text("name"u8, UserOf(request));
        line.Text("role"u8, RoleOf(request));
        line.Key("key"u8, KeyOf(request));
        AddMember(line, request);
    }

    public static void AddResponse(AuditLine line, object? response)
    {
        line.Id("lease"u8, (response as LeaseGrantResponse)?.ID ?? 0);
        line.Id("member"u8, (response as MemberAddResponse)?.Member?.ID ?? 0);
        line.Number("revision"u8, (response as LeaseRevokeResponse)?.Header?.Revision ?? 0);
    }

    /// <summary>The name of a lock or an election, or the key that holds it.</summary>
    public static ReadOnlySpan<byte> KeyOf(object? request) => request switch
    {
        LockRequest each => each.Name.Span,
        UnlockRequest each => each.Key.Span,
        CampaignRequest each => each.Name.Span,
        LeaderRequest each => each.Name.Span,
        ProclaimRequest { Leader: { } leader } => leader.Key.Span,
        ResignRequest { Leader: { } leader } => leader.Key.Span,
        _ => [],
    };

    public static void AddKeys(AuditLine line, KeyRange keys)
    {
        line.Key("key"u8, keys.Key);
        line.Key("end"u8, keys.End);
    }

    private static string? UserOf(object request) => request switch
    {
        AuthenticateRequest each => each.Name,
        AuthUserAddRequest each => each.Name,
        AuthUserGetRequest each => each.Name,
        AuthUserDeleteRequest each => each.Name,
        AuthUserChangePasswordRequest each => each.Name,
        AuthUserGrantRoleRequest each => each.User,
        AuthUserRevokeRoleRequest each => each.Name,
        _ => null,
    };

    private static string? RoleOf(object request) => request switch
    {
        AuthUserGrantRoleRequest each => each.Role,
        AuthUserRevokeRoleRequest each => each.Role,
        AuthRoleAddRequest each => each.Name,
        AuthRoleGetRequest each => each.Role,
        AuthRoleDeleteRequest each => each.Role,
        AuthRoleGrantPermissionRequest each => each.Name,
        AuthRoleRevokePermissionRequest each => each.Role,
        _ => null,
    };

    private static void AddMember(AuditLine line, object request)
    {
        (ulong id, IEnumerable<string>? urls) = request switch
        {
            MemberAddRequest each => (0UL, each.PeerURLs),
            MemberUpdateRequest each => (each.ID, each.PeerURLs),
            MemberRemoveRequest each => (each.ID, null),
            MemberPromoteRequest each => (each.ID, null),
            MoveLeaderRequest each => (each.TargetID, null),
            _ => default((ulong, IEnumerable<string>?)),
        };
        line.Id("member"u8, id);
        line.Text("peerUrls"u8, string.Join(',', (urls ?? []).Select(WithoutLogin)));
    }

    private static string WithoutLogin(string url) => url[(url.LastIndexOf('@') + 1)..];
}
