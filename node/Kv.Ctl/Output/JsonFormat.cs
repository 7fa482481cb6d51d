using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>The format of <c>-w json</c>. It mirrors the structs of etcd's Go client, not protobuf's JSON mapping:
/// numbers are unquoted, and lease responses have the header's fields at the top level. Each method writes the
/// properties of an object.</summary>
internal static class JsonFormat
{
    public static JsonWriter Response(JsonWriter json, IMessage response) => Response(json, response, isHex: false);

    public static JsonWriter Response(JsonWriter json, IMessage response, bool isHex) => response switch
    {
        RangeResponse range => json.Start(range.Header).AddObjects("kvs", range.Kvs, Pair)
            .Add("more", range.More).Add("count", range.Count),
        PutResponse put => json.Start(put.Header).AddObject("prev_kv", put.PrevKv, Pair),
        DeleteRangeResponse delete =>
            json.Start(delete.Header).Add("deleted", delete.Deleted).AddObjects("prev_kvs", delete.PrevKvs, Pair),
        TxnResponse txn =>
            json.Start(txn.Header).Add("succeeded", txn.Succeeded).AddObjects("responses", txn.Responses, Operation),
        WatchResponse watch => json.Name("Header").Object(watch.Header, (json, header) => json.Header(header))
            .Name("Events").Objects(watch.Events, Event).Set("CompactRevision", watch.CompactRevision)
            .Set("Canceled", watch.Canceled).Set("Created", watch.Created),
        LeaseGrantResponse lease =>
            json.Header(lease.Header).Set("ID", lease.ID).Set("TTL", lease.TTL).Set("Error", lease.Error),
        LeaseKeepAliveResponse lease => json.Header(lease.Header).Set("ID", lease.ID).Set("TTL", lease.TTL),
        LeaseTimeToLiveResponse lease => json.TimeToLive(lease),
        LeaseLeasesResponse list =>
            json.Header(list.Header).Name("leases").Objects(list.Leases, (json, lease) => json.Set("id", lease.ID)),
        MemberAddResponse add => json.Members(add.Header, add.Members, isHex, add.Member),
        MemberListResponse list => json.Members(list.Header, list.Members, isHex),
        MemberRemoveResponse list => json.Members(list.Header, list.Members, isHex),
        MemberUpdateResponse list => json.Members(list.Header, list.Members, isHex),
        MemberPromoteResponse list => json.Members(list.Header, list.Members, isHex),
        AlarmResponse list => json.Start(list.Header).AddObjects("alarms", list.Alarms, (json, alarm) =>
            json.Add("memberID", alarm.MemberID).Add("alarm", (int)alarm.Alarm)),
        StatusResponse status => json.Status(status),
        HashKVResponse hash => json.Start(hash.Header).Add("hash", hash.Hash)
            .Add("compact_revision", hash.CompactRevision).Add("hash_revision", hash.HashRevision),
        DowngradeResponse downgrade => json.Start(downgrade.Header).Add("version", downgrade.Version),
        AuthStatusResponse auth =>
            json.Start(auth.Header).Add("enabled", auth.Enabled).Add("authRevision", auth.AuthRevision),
        AuthUserGetResponse user => json.Start(user.Header).Add("roles", user.Roles),
        AuthUserListResponse list => json.Start(list.Header).Add("users", list.Users),
        AuthRoleListResponse list => json.Start(list.Header).Add("roles", list.Roles),
        AuthRoleGetResponse role => json.Start(role.Header).AddObjects("perm", role.Perm, (json, each) =>
            json.Add("permType", (int)each.PermType).Add("key", each.Key).Add("range_end", each.RangeEnd)),
        _ => json.Start(Responses.HeaderOf(response)),
    };

    private static JsonWriter Start(this JsonWriter json, ResponseHeader? header, bool isHex = false) =>
        json.AddObject("header", header, (json, header) => json.Header(header, isHex));

    private static JsonWriter Header(this JsonWriter json, ResponseHeader? header, bool isHex = false) => header is null
        ? json
        : json.AddId("cluster_id", header.ClusterId, isHex).AddId("member_id", header.MemberId, isHex)
            .Add("revision", header.Revision).Add("raft_term", header.RaftTerm);

    private static JsonWriter AddId(this JsonWriter json, string name, ulong id, bool isHex) =>
        isHex ? json.Set(name, $"{id:x}") : json.Add(name, id);

    private static JsonWriter Pair(JsonWriter json, KeyValue pair) => json
        .Add("key", pair.Key).Add("create_revision", pair.CreateRevision).Add("mod_revision", pair.ModRevision)
        .Add("version", pair.Version).Add("value", pair.Value).Add("lease", pair.Lease);

    private static JsonWriter Event(JsonWriter json, Event change) =>
        json.Add("type", (int)change.Type).AddObject("kv", change.Kv, Pair).AddObject("prev_kv", change.PrevKv, Pair);

    private static JsonWriter Operation(JsonWriter json, ResponseOp operation)
    {
        IMessage response = Responses.Unwrap(operation);
        string name = response switch
        {
            RangeResponse => "response_range",
            PutResponse => "response_put",
            _ => "response_delete_range",
        };
        return json.AddObject("Response", response, (json, response) => json.AddObject(name, response, Response));
    }

    private static JsonWriter TimeToLive(this JsonWriter json, LeaseTimeToLiveResponse lease)
    {
        json.Header(lease.Header).Set("id", lease.ID).Set("ttl", lease.TTL).Set("granted-ttl", lease.GrantedTTL)
            .Name("keys");
        return lease.Keys.Count == 0 ? json.Null() : json.Array(lease.Keys, (json, key) => json.Base64(key));
    }

    private static JsonWriter Members(
        this JsonWriter json, ResponseHeader header, IReadOnlyList<Member> all, bool isHex, Member? added = null)
    {
        return json.Start(header, isHex).AddObject("member", added, One).AddObjects("members", all, One);

        JsonWriter One(JsonWriter json, Member member) => json.AddId("ID", member.ID, isHex).Add("name", member.Name)
            .Add("peerURLs", member.PeerURLs).Add("clientURLs", member.ClientURLs).Add("isLearner", member.IsLearner);
    }

    private static JsonWriter Status(this JsonWriter json, StatusResponse status) => json.Start(status.Header)
        .Add("version", status.Version).Add("dbSize", status.DbSize).Add("leader", status.Leader)
        .Add("raftIndex", status.RaftIndex).Add("raftTerm", status.RaftTerm)
        .Add("raftAppliedIndex", status.RaftAppliedIndex).Add("errors", status.Errors)
        .Add("dbSizeInUse", status.DbSizeInUse).Add("isLearner", status.IsLearner)
        .Add("storageVersion", status.StorageVersion).Add("dbSizeQuota", status.DbSizeQuota)
        .AddObject("downgradeInfo", status.DowngradeInfo, (json, downgrade) =>
            json.Add("enabled", downgrade.Enabled).Add("targetVersion", downgrade.TargetVersion));
}
