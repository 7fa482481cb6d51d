using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>The format of <c>-w json</c>. It mirrors the structs of etcd's Go client, not protobuf's JSON mapping:
/// numbers are unquoted, and lease responses have the header's fields at the top level.</summary>
internal static class JsonFormat
{
    public static JsonText Of(IMessage response, bool isHex = false) => response switch
    {
        RangeResponse range =>
            Start(range.Header).Add("kvs", range.Kvs, Pair).Add("more", range.More).Add("count", range.Count),
        PutResponse put => Start(put.Header).Add("prev_kv", put.PrevKv is null ? null : Pair(put.PrevKv)),
        DeleteRangeResponse delete =>
            Start(delete.Header).Add("deleted", delete.Deleted).Add("prev_kvs", delete.PrevKvs, Pair),
        TxnResponse txn => Start(txn.Header).Add("succeeded", txn.Succeeded).Add("responses", txn.Responses, Operation),
        WatchResponse watch => new JsonText().Add("Header", Header(watch.Header))
            .SetRaw("Events", JsonText.Array(watch.Events.Select(Event))).Set("CompactRevision", watch.CompactRevision)
            .Set("Canceled", watch.Canceled).Set("Created", watch.Created),
        LeaseGrantResponse lease =>
            Header(lease.Header).Set("ID", lease.ID).Set("TTL", lease.TTL).Set("Error", lease.Error),
        LeaseKeepAliveResponse lease => Header(lease.Header).Set("ID", lease.ID).Set("TTL", lease.TTL),
        LeaseTimeToLiveResponse lease =>
            Header(lease.Header).Set("id", lease.ID).Set("ttl", lease.TTL).Set("granted-ttl", lease.GrantedTTL)
                .SetRaw("keys", lease.Keys.Count == 0 ? "null" : JsonText.Array(lease.Keys.Select(JsonText.Quote))),
        LeaseLeasesResponse list => Header(list.Header)
            .SetRaw("leases", JsonText.Array(list.Leases.Select(lease => new JsonText().Set("id", lease.ID)))),
        MemberAddResponse add => Members(add.Header, add.Members, isHex, add.Member),
        MemberListResponse list => Members(list.Header, list.Members, isHex),
        MemberRemoveResponse list => Members(list.Header, list.Members, isHex),
        MemberUpdateResponse list => Members(list.Header, list.Members, isHex),
        MemberPromoteResponse list => Members(list.Header, list.Members, isHex),
        AlarmResponse list => Start(list.Header).Add("alarms", list.Alarms, alarm =>
            new JsonText().Add("memberID", alarm.MemberID).Add("alarm", (int)alarm.Alarm)),
        StatusResponse status => Status(status),
        HashKVResponse hash => Start(hash.Header).Add("hash", hash.Hash)
            .Add("compact_revision", hash.CompactRevision).Add("hash_revision", hash.HashRevision),
        DowngradeResponse downgrade => Start(downgrade.Header).Add("version", downgrade.Version),
        AuthStatusResponse auth =>
            Start(auth.Header).Add("enabled", auth.Enabled).Add("authRevision", auth.AuthRevision),
        AuthUserGetResponse user => Start(user.Header).Add("roles", user.Roles),
        AuthUserListResponse list => Start(list.Header).Add("users", list.Users),
        AuthRoleListResponse list => Start(list.Header).Add("roles", list.Roles),
        AuthRoleGetResponse role => Start(role.Header).Add("perm", role.Perm, each =>
            new JsonText().Add("permType", (int)each.PermType).Add("key", each.Key).Add("range_end", each.RangeEnd)),
        _ => Start(Responses.HeaderOf(response)),
    };

    private static JsonText Start(ResponseHeader? header, bool isHex = false) =>
        new JsonText().Add("header", header is null ? null : Header(header, isHex));

    private static JsonText Header(ResponseHeader? header, bool isHex = false) => header is null
        ? new JsonText()
        : new JsonText().AddId("cluster_id", header.ClusterId, isHex).AddId("member_id", header.MemberId, isHex)
            .Add("revision", header.Revision).Add("raft_term", header.RaftTerm);

    private static JsonText AddId(this JsonText json, string name, ulong id, bool isHex) =>
        isHex ? json.Set(name, $"{id:x}") : json.Add(name, id);

    private static JsonText Pair(KeyValue pair) => new JsonText()
        .Add("key", pair.Key).Add("create_revision", pair.CreateRevision).Add("mod_revision", pair.ModRevision)
        .Add("version", pair.Version).Add("value", pair.Value).Add("lease", pair.Lease);

    private static JsonText Event(Event change) => new JsonText().Add("type", (int)change.Type)
        .Add("kv", Pair(change.Kv)).Add("prev_kv", change.PrevKv is null ? null : Pair(change.PrevKv));

    private static JsonText Operation(ResponseOp operation)
    {
        IMessage response = Responses.Unwrap(operation);
        string name = response switch
        {
            RangeResponse => "response_range",
            PutResponse => "response_put",
            _ => "response_delete_range",
        };
        return new JsonText().Add("Response", new JsonText().Add(name, Of(response)));
    }

    private static JsonText Members(ResponseHeader header, IReadOnlyList<Member> all, bool isHex, Member? added = null)
    {
        return Start(header, isHex).Add("member", added is null ? null : One(added)).Add("members", all, One);

        JsonText One(Member member) => new JsonText().AddId("ID", member.ID, isHex).Add("name", member.Name)
            .Add("peerURLs", member.PeerURLs).Add("clientURLs", member.ClientURLs).Add("isLearner", member.IsLearner);
    }

    private static JsonText Status(StatusResponse status) => Start(status.Header)
        .Add("version", status.Version).Add("dbSize", status.DbSize).Add("leader", status.Leader)
        .Add("raftIndex", status.RaftIndex).Add("raftTerm", status.RaftTerm)
        .Add("raftAppliedIndex", status.RaftAppliedIndex).Add("errors", status.Errors)
        .Add("dbSizeInUse", status.DbSizeInUse).Add("isLearner", status.IsLearner)
        .Add("storageVersion", status.StorageVersion).Add("dbSizeQuota", status.DbSizeQuota)
        .Add("downgradeInfo", status.DowngradeInfo is { } downgrade
            ? new JsonText().Add("enabled", downgrade.Enabled).Add("targetVersion", downgrade.TargetVersion)
            : null);
}
