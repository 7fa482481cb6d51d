using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Parsing;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>Writes some lines, and returns the writer.</summary>
internal delegate FieldsWriter FieldsPart(FieldsWriter fields);

/// <summary>The format of <c>-w fields</c>: one line for each field of a response.</summary>
internal static class FieldsFormat
{
    private static readonly PairNames Current = new(""), Previous = new("Prev");

    /// <summary>Returns null if etcdctl cannot print this response as fields.</summary>
    public static FieldsPart? Of(IMessage response) =>
        BodyOf(response) is { } body ? fields => body(fields.Header(Responses.HeaderOf(response) ?? new())) : null;

    public static FieldsPart Of(string endpoint, StatusResponse status) => fields => fields.Header(status.Header)
        .Quoted("Version", status.Version).Quoted("StorageVersion", status.StorageVersion)
        .Field("DBSize", status.DbSize).Field("DBSizeInUse", status.DbSizeInUse)
        .Field("DBSizeQuota", status.DbSizeQuota).Field("Leader", status.Leader).Field("IsLearner", status.IsLearner)
        .Field("RaftIndex", status.RaftIndex).Field("RaftAppliedIndex", status.RaftAppliedIndex)
        .Field("Errors", status.Errors).Quoted("Endpoint", endpoint)
        .Quoted("DowngradeTargetVersion", status.DowngradeInfo?.TargetVersion ?? "")
        .Field("DowngradeEnabled", status.DowngradeInfo?.Enabled ?? false);

    public static FieldsPart Of(string endpoint, HashKVResponse hash) => fields => fields.Header(hash.Header)
        .Quoted("Endpoint", endpoint).Field("Hash", hash.Hash).Field("HashRevision", hash.HashRevision);

    private static FieldsPart? BodyOf(IMessage response) => response switch
    {
        RangeResponse range => fields =>
            fields.Each(range.Kvs, Pair).Field("More", range.More).Field("Count", range.Count),
        PutResponse put => fields => fields.PreviousPair(put.PrevKv),
        DeleteRangeResponse delete => fields =>
            fields.Field("Deleted", delete.Deleted).Each(delete.PrevKvs, PreviousPair),
        TxnResponse txn => fields => fields.Field("Succeeded", txn.Succeeded).Each(txn.Responses, Operation),
        WatchResponse watch => fields => fields.Each(watch.Events, Event),
        LeaseGrantResponse lease => fields => fields.LeaseId("ID", lease.ID).Field("TTL", lease.TTL),
        LeaseKeepAliveResponse lease => fields => fields.LeaseId("ID", lease.ID).Field("TTL", lease.TTL),
        LeaseTimeToLiveResponse lease => fields => fields.LeaseId("ID", lease.ID).Field("TTL", lease.TTL)
            .Field("GrantedTTL", lease.GrantedTTL).Each(lease.Keys, (fields, key) => fields.Quoted("Key", key)),
        LeaseLeasesResponse list => fields => fields.Each(list.Leases, (fields, each) => fields.LeaseId("ID", each.ID)),
        MemberListResponse list => fields => fields.Each(list.Members, Member),
        AlarmResponse list => fields => fields.Each(list.Alarms, Alarm),
        AuthRoleGetResponse role => fields => fields.Each(role.Perm, Permission),
        AuthRoleListResponse list => fields =>
            fields.Line("\"Roles\" :" + string.Concat(list.Roles.Select(role => " " + GoString.Quote(role)))),
        LeaseRevokeResponse or AuthRoleAddResponse or AuthRoleDeleteResponse or AuthRoleGrantPermissionResponse
            or AuthRoleRevokePermissionResponse or AuthUserAddResponse or AuthUserChangePasswordResponse
            or AuthUserGrantRoleResponse or AuthUserRevokeRoleResponse or AuthUserDeleteResponse => fields => fields,
        _ => null,
    };

    private static FieldsWriter Header(this FieldsWriter fields, ResponseHeader header)
    {
        fields.Id("ClusterID", header.ClusterId).Id("MemberID", header.MemberId);
        if (header.Revision > 0)
            fields.Field("Revision", header.Revision);
        return fields.Field("RaftTerm", header.RaftTerm);
    }

    private static FieldsWriter Pair(this FieldsWriter fields, KeyValue? pair) => fields.NamedPair(Current, pair);

    private static FieldsWriter PreviousPair(this FieldsWriter fields, KeyValue? pair) =>
        fields.NamedPair(Previous, pair);

    private static FieldsWriter NamedPair(this FieldsWriter fields, PairNames names, KeyValue? pair) => pair is null
        ? fields
        : fields.Quoted(names.Key, pair.Key).Field(names.CreateRevision, pair.CreateRevision)
            .Field(names.ModRevision, pair.ModRevision).Field(names.Version, pair.Version)
            .Quoted(names.Value, pair.Value).LeaseId(names.Lease, pair.Lease);

    private static FieldsWriter Operation(FieldsWriter fields, ResponseOp operation) =>
        Of(Responses.Unwrap(operation))!(fields);

    private static FieldsWriter Event(FieldsWriter fields, Event change) =>
        fields.Field("Type", Responses.TypeOf(change)).PreviousPair(change.PrevKv).Pair(change.Kv);

    private static FieldsWriter Member(FieldsWriter fields, Member member) => fields
        .Id("ID", member.ID).Quoted("Name", member.Name)
        .Each(member.PeerURLs, (fields, url) => fields.Quoted("PeerURL", url))
        .Each(member.ClientURLs, (fields, url) => fields.Quoted("ClientURL", url))
        .Field("IsLearner", member.IsLearner).Line();

    private static FieldsWriter Alarm(FieldsWriter fields, AlarmMember alarm) =>
        fields.Id("MemberID", alarm.MemberID).Field("AlarmType", alarm.Alarm).Line();

    // etcdctl prints two spaces before the type.
    private static FieldsWriter Permission(FieldsWriter fields, Authpb.Permission permission) => fields
        .Field("PermType", " " + Responses.Show(permission.PermType))
        .Quoted("Key", permission.Key).Quoted("RangeEnd", permission.RangeEnd);

    private sealed class PairNames(string prefix)
    {
        public string Key { get; } = prefix + "Key";

        public string CreateRevision { get; } = prefix + "CreateRevision";

        public string ModRevision { get; } = prefix + "ModRevision";

        public string Version { get; } = prefix + "Version";

        public string Value { get; } = prefix + "Value";

        public string Lease { get; } = prefix + "Lease";
    }
}
