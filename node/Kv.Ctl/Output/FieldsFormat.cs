using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Parsing;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>The format of <c>-w fields</c>: one line <c>"Name" : value</c> for each field.</summary>
internal sealed class FieldsFormat(bool isHex)
{
    public static string Field(string name, object value) => $"\"{name}\" : {Responses.Show(value)}";

    public static string Quoted(string name, string value) => Field(name, GoString.Quote(value));

    /// <summary>Returns null if etcdctl cannot print this response as fields.</summary>
    public IEnumerable<string>? Of(IMessage response) =>
        Body(response) is { } body ? Header(Responses.HeaderOf(response) ?? new()).Concat(body) : null;

    public IEnumerable<string> Of(string endpoint, StatusResponse status) =>
    [
        .. Header(status.Header), Quoted("Version", status.Version), Quoted("StorageVersion", status.StorageVersion),
        Field("DBSize", status.DbSize), Field("DBSizeInUse", status.DbSizeInUse),
        Field("DBSizeQuota", status.DbSizeQuota), Field("Leader", status.Leader), Field("IsLearner", status.IsLearner),
        Field("RaftIndex", status.RaftIndex), Field("RaftAppliedIndex", status.RaftAppliedIndex),
        Field("Errors", status.Errors), Quoted("Endpoint", endpoint),
        Quoted("DowngradeTargetVersion", status.DowngradeInfo?.TargetVersion ?? ""),
        Field("DowngradeEnabled", status.DowngradeInfo?.Enabled ?? false),
    ];

    public IEnumerable<string> Of(string endpoint, HashKVResponse hash) =>
    [
        .. Header(hash.Header), Quoted("Endpoint", endpoint), Field("Hash", hash.Hash),
        Field("HashRevision", hash.HashRevision),
    ];

    private IEnumerable<string>? Body(IMessage response) => response switch
    {
        RangeResponse range => range.Kvs.SelectMany(pair => Pair("", pair))
            .Concat([Field("More", range.More), Field("Count", range.Count)]),
        PutResponse put => Pair("Prev", put.PrevKv),
        DeleteRangeResponse delete =>
            [Field("Deleted", delete.Deleted), .. delete.PrevKvs.SelectMany(pair => Pair("Prev", pair))],
        TxnResponse txn =>
            [Field("Succeeded", txn.Succeeded), .. txn.Responses.SelectMany(each => Of(Responses.Unwrap(each))!)],
        WatchResponse watch => watch.Events.SelectMany(IEnumerable<string> (change) =>
            [Field("Type", change.Type), .. Pair("Prev", change.PrevKv), .. Pair("", change.Kv)]),
        LeaseGrantResponse lease => [LeaseId("ID", lease.ID), Field("TTL", lease.TTL)],
        LeaseKeepAliveResponse lease => [LeaseId("ID", lease.ID), Field("TTL", lease.TTL)],
        LeaseTimeToLiveResponse lease =>
        [
            LeaseId("ID", lease.ID), Field("TTL", lease.TTL), Field("GrantedTTL", lease.GrantedTTL),
            .. lease.Keys.Select(key => Quoted("Key", key.ToText())),
        ],
        LeaseLeasesResponse list => list.Leases.Select(lease => LeaseId("ID", lease.ID)),
        MemberListResponse list => list.Members.SelectMany(Member),
        AlarmResponse list => list.Alarms.SelectMany(IEnumerable<string> (alarm) =>
            [Id("MemberID", alarm.MemberID), Field("AlarmType", alarm.Alarm), ""]),
        AuthRoleGetResponse role => role.Perm.SelectMany(Permission),
        AuthRoleListResponse list =>
            ["\"Roles\" :" + string.Concat(list.Roles.Select(role => " " + GoString.Quote(role)))],
        LeaseRevokeResponse or AuthRoleAddResponse or AuthRoleDeleteResponse or AuthRoleGrantPermissionResponse
            or AuthRoleRevokePermissionResponse or AuthUserAddResponse or AuthUserChangePasswordResponse
            or AuthUserGrantRoleResponse or AuthUserRevokeRoleResponse or AuthUserDeleteResponse => [],
        _ => null,
    };

    private IEnumerable<string> Header(ResponseHeader header)
    {
        yield return Id("ClusterID", header.ClusterId);
        yield return Id("MemberID", header.MemberId);
        if (header.Revision > 0)
            yield return Field("Revision", header.Revision);
        yield return Field("RaftTerm", header.RaftTerm);
    }

    private string[] Pair(string prefix, KeyValue? pair) => pair is null ? [] :
    [
        Quoted(prefix + "Key", pair.Key.ToText()), Field(prefix + "CreateRevision", pair.CreateRevision),
        Field(prefix + "ModRevision", pair.ModRevision), Field(prefix + "Version", pair.Version),
        Quoted(prefix + "Value", pair.Value.ToText()), LeaseId(prefix + "Lease", pair.Lease),
    ];

    private string[] Member(Member member) =>
    [
        Id("ID", member.ID), Quoted("Name", member.Name), .. member.PeerURLs.Select(url => Quoted("PeerURL", url)),
        .. member.ClientURLs.Select(url => Quoted("ClientURL", url)), Field("IsLearner", member.IsLearner), "",
    ];

    // etcdctl prints two spaces before the type.
    private static string[] Permission(Authpb.Permission permission) =>
    [
        Field("PermType", " " + Responses.Show(permission.PermType)), Quoted("Key", permission.Key.ToText()),
        Quoted("RangeEnd", permission.RangeEnd.ToText()),
    ];

    private string Id(string name, ulong id) => Field(name, isHex ? $"{id:x}" : id);

    private string LeaseId(string name, long id) => Field(name, isHex ? GoNumber.ToLeaseId(id) : id);
}
