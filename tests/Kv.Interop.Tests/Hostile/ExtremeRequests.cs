using Etcdserverpb;
using Google.Protobuf;
using Grpc.Health.V1;
using V3electionpb;
using V3lockpb;

namespace Kv.Interop.Tests.Hostile;

/// <summary>A call with its messages. A streaming call can have several.</summary>
public sealed record ExtremeCall(string Path, params IMessage[] Messages);

/// <summary>Generates valid calls at extreme sizes. They use only keys below <c>load/</c> and a few leases, and leave
/// the membership and authentication alone, so that no call has the right to disturb another client.</summary>
public sealed class ExtremeRequests(Random random, Func<long> revision)
{
    public const int TxnOperationsMax = 1000;

    private const int RequestBytesMax = 1_500_000;

    private static readonly byte[] Zeros = new byte[RequestBytesMax];

    /// <summary>Picks one kind of call, and returns a function that makes calls of that kind and size.</summary>
    public Func<ExtremeCall> NextKind()
    {
        int bytes = Pick(0, 100, 4000, 50_000, 70_000, RequestBytesMax);
        int count = Pick(1, 30, TxnOperationsMax);
        bool flag = random.Next(2) == 0;
        return random.Next(16) switch
        {
            0 or 1 => () => Call("KV/Put", Put(bytes, flag)),
            2 => () => Txn(count, () => new() { RequestPut = Put(bytes / count / 2, flag, unique: true) }),
            3 => () => Txn(count, () => new() { RequestRange = Range(flag) }),
            4 or 5 => () => Call("KV/Range", Range(flag)),
            6 => () => Call("KV/RangeStream", Range(flag)),
            7 => () => Call("KV/DeleteRange", Delete(flag)),
            8 or 9 => () => new("/etcdserverpb.Watch/Watch", [.. Enumerable.Range(0, count).Select(_ => Watch(flag))]),
            10 => () => new("/etcdserverpb.Lease/LeaseKeepAlive", [.. Enumerable.Repeat(KeepAlive(), count)]),
            11 or 12 => LeaseKind(),
            13 => CoordinationKind(bytes),
            _ => UpkeepKind(flag),
        };
    }

    public T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private static ExtremeCall Call(string method, IMessage request) => new($"/etcdserverpb.{method}", request);

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static ByteString Value(int bytes) => UnsafeByteOperations.UnsafeWrap(Zeros.AsMemory(0, bytes));

    private static ExtremeCall Txn(int count, Func<RequestOp> operation) =>
        Call("KV/Txn", new TxnRequest { Success = { Enumerable.Range(0, count).Select(_ => operation()) } });

    private long Lease() => random.Next(1, 5);

    private string Folder() => $"load/{random.Next(4)}";

    private LeaseKeepAliveRequest KeepAlive() => new() { ID = Lease() };

    private PutRequest Put(int bytes, bool isLeased, bool unique = false) => new()
    {
        Key = Text($"{Folder()}/{(unique ? random.NextInt64() : random.Next(8))}"),
        Value = Value(bytes),
        Lease = isLeased ? 1 : 0,
        PrevKv = random.Next(2) == 0,
    };

    private RangeRequest Range(bool isWide) => new()
    {
        Key = Text(isWide ? "load/" : $"{Folder()}/{random.Next(8)}"),
        RangeEnd = isWide ? Text("load0") : ByteString.Empty,
        KeysOnly = random.Next(4) == 0,
        Serializable = random.Next(2) == 0,
        SortTarget = random.Next(4) == 0 ? RangeRequest.Types.SortTarget.Mod : RangeRequest.Types.SortTarget.Key,
    };

    private DeleteRangeRequest Delete(bool wantsValues)
    {
        string folder = Folder();
        return new() { Key = Text($"{folder}/"), RangeEnd = Text($"{folder}0"), PrevKv = wantsValues };
    }

    private WatchRequest Watch(bool wantsHistory) => new()
    {
        CreateRequest = new WatchCreateRequest
        {
            Key = Text("load/"),
            RangeEnd = Text("load0"),
            StartRevision = wantsHistory ? Math.Max(1, revision() - Pick(10, 10_000)) : 0,
            PrevKv = random.Next(2) == 0,
            Fragment = random.Next(2) == 0,
        },
    };

    private Func<ExtremeCall> LeaseKind() => Pick<Func<ExtremeCall>>(
        () => Call("Lease/LeaseGrant", new LeaseGrantRequest { ID = Lease(), TTL = Pick(2, 30) }),
        () => Call("Lease/LeaseGrant", new LeaseGrantRequest { TTL = Pick(2, 30) }),
        () => Call("Lease/LeaseRevoke", new LeaseRevokeRequest { ID = Lease() }),
        () => Call("Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = Lease(), Keys = true }),
        () => Call("Lease/LeaseLeases", new LeaseLeasesRequest()));

    private Func<ExtremeCall> CoordinationKind(int bytes) => Pick<Func<ExtremeCall>>(
        () => new("/v3lockpb.Lock/Lock", new LockRequest { Name = Text(Folder()), Lease = Lease() }),
        () => new(
            "/v3electionpb.Election/Campaign",
            new CampaignRequest { Name = Text(Folder()), Lease = Lease(), Value = Value(bytes) }),
        () => new("/v3electionpb.Election/Observe", new LeaderRequest { Name = Text(Folder()) }));

    private Func<ExtremeCall> UpkeepKind(bool isPhysical) => Pick<Func<ExtremeCall>>(
        () => Call("KV/Compact", new CompactionRequest { Revision = revision(), Physical = isPhysical }),
        () => Call("Maintenance/Status", new StatusRequest()),
        () => Call("Maintenance/Alarm", new AlarmRequest()),
        () => Call("Maintenance/HashKV", new HashKVRequest()),
        () => Call("Maintenance/Hash", new HashRequest()),
        () => Call("Maintenance/Snapshot", new SnapshotRequest()),
        () => Call("Maintenance/Defragment", new DefragmentRequest()),
        () => Call("Cluster/MemberList", new MemberListRequest { Linearizable = true }),
        () => Call("Auth/UserAdd", new AuthUserAddRequest { Name = $"user{random.Next(8)}", Password = "secret" }),
        () => Call("Auth/Authenticate", new AuthenticateRequest { Name = "user0", Password = "secret" }),
        () => Call("Auth/UserList", new AuthUserListRequest()),
        () => new("/grpc.health.v1.Health/Watch", new HealthCheckRequest()));
}
