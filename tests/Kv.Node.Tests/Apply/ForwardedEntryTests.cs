using System.Buffers;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Membershippb;

namespace Kv.Node.Tests.Apply;

/// <summary>Tests the validation of proposals forwarded by peers. It must accept everything that members propose, and
/// reject entries that would crash a member when applied.</summary>
public sealed class ForwardedEntryTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("a");

    public static TheoryData<string, byte[], bool> Entries => new()
    {
        { "nothing", [], true },
        { "a put", Logged(LoggedRequest.PutField, new PutRequest { Key = Key }), true },
        { "a put without a key", Logged(LoggedRequest.PutField, new PutRequest()), false },
        { "half a put", Logged(LoggedRequest.PutField, [10, 5, 97]), false },
        { "half a deletion", Logged(LoggedRequest.DeleteRangeField, [10, 5, 97]), false },
        { "a transaction", Logged(LoggedRequest.TxnField, Nested(120)), true },
        { "half a transaction", Logged(LoggedRequest.TxnField, [18, 5, 97]), false },
        { "a transaction without an end", Logged(LoggedRequest.TxnField, Nested(2000)), false },
        { "a lease", new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { TTL = 1 } }.ToByteArray(), true },
        { "a version", VersionEntry("3.5.0"), true },
        { "a version that is none", VersionEntry("latest"), false },
        { "a version, as etcd 3.5 has it", OldEntry("/0/version", "3.5.0"), true },
        { "one that is none", OldEntry("/0/version", "3.x"), false },
        { "a member's name, as etcd 3.5 has it", OldEntry("/0/members/1f/attributes", "{\"name\":\"m\"}"), true },
        { "one that is none", OldEntry("/0/members/1f/attributes", "{"), false },
        { "text", "no request"u8.ToArray(), false },
    };

    [Theory]
    [MemberData(nameof(Entries))]
    public void Only_valid_forwarded_requests_are_accepted(string what, byte[] entry, bool isLetIn) =>
        Assert.True(ForwardedEntries.HoldsRequest(entry) == isLetIn, what);

    [Theory]
    [InlineData(MemberChange.AddLearner, "{\"id\":1,\"peerURLs\":[\"http://a\"]}", true)]
    [InlineData(MemberChange.AddVoter, "", false)]
    [InlineData(MemberChange.AddVoter, "{\"id\":\"x\"}", false)]
    [InlineData(MemberChange.Remove, "", true)]
    public void Only_valid_membership_changes_are_accepted(MemberChange change, string context, bool isLetIn) =>
        Assert.Equal(isLetIn, ForwardedEntries.HoldsMember(change, Encoding.UTF8.GetBytes(context)));

    private static byte[] Logged(int field, IMessage body) => Logged(field, body.ToByteArray());

    private static byte[] Logged(int field, byte[] body) =>
        LoggedRequest.Encode(field, new ReadOnlySequence<byte>(body), id: 7);

    private static TxnRequest Nested(int levels)
    {
        var txn = new TxnRequest { Success = { new RequestOp { RequestPut = new PutRequest { Key = Key } } } };
        for (int level = 1; level < levels; level++)
            txn = new TxnRequest { Failure = { new RequestOp { RequestTxn = txn } } };
        return txn;
    }

    private static byte[] VersionEntry(string version) => new InternalRaftRequest
    {
        ClusterVersionSet = new ClusterVersionSetRequest { Ver = version },
    }.ToByteArray();

    private static byte[] OldEntry(string path, string value) =>
        new InternalRaftRequest { V2 = new Request { Method = "PUT", Path = path, Val = value } }.ToByteArray();
}
