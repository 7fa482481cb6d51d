using Etcdserverpb;
using Google.Protobuf;
using Kv.Node.Tests.Leases;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Apply;

/// <summary>A complete store that applies entries one at a time, as the apply lane does.</summary>
internal sealed class ApplyHarness : IDisposable
{
    public const ulong ClusterId = 7;
    public const ulong MemberId = 9;

    private readonly BackendOnDisk _disk = new();
    private Applier _applier = null!;

    public ApplyHarness() => Open();

    public StoreParts Store { get; private set; } = null!;

    public RecordedTokens Tokens { get; } = new();

    /// <summary>The compaction lane, which the test runs manually.</summary>
    public ManualLane Compaction { get; } = new();

    public ulong Index { get; private set; }

    /// <summary>The response to the last entry. A response written as raw bytes is in <see cref="Encoded"/> instead.
    /// </summary>
    public IMessage? Answer { get; private set; }

    public byte[] Encoded { get; private set; } = [];

    /// <summary>Applies a request as the next entry, anonymously or as the given user.</summary>
    public KvError Apply(InternalRaftRequest request, string userName = "", ulong authRevision = ulong.MaxValue)
    {
        ulong present = userName.Length == 0 ? 0 : Store.Auth.Revision;
        request.Header = new RequestHeader
        {
            ID = Index + 1,
            Username = userName,
            AuthRevision = authRevision == ulong.MaxValue ? present : authRevision,
        };
        return ApplyEntry(request.ToByteArray());
    }

    public KvError ApplyEntry(byte[] entry)
    {
        var reply = new Reply();
        KvError error = ApplyEntry(entry, reply);
        Answer = reply.Message;
        Encoded = reply.Writer.TakeEncoded();
        return error;
    }

    public KvError ApplyEntry(byte[] entry, Reply reply, EntryRules rules = EntryRules.Etcd)
    {
        KvError error = _applier.Apply(++Index, term: 3, entry, reply, rules);
        Store.Backend.SetConsistentIndex(Index, term: 3);
        return error;
    }

    public KvError Put(string key, string value = "", long lease = 0, string userName = "") =>
        Apply(new InternalRaftRequest { Put = Some.Put(key, value, lease) }, userName);

    /// <summary>Commits everything and reopens the files.</summary>
    public void Restart()
    {
        _disk.Reopen();
        Open();
    }

    public void Dispose() => _disk.Dispose();

    private void Open()
    {
        Store = TestStoreFactory.Open(_disk.Backend, Compaction, Tokens, ttlMin: 2);
        _applier = new Applier(Store, ClusterId, MemberId);
        Index = _disk.Backend.ConsistentIndex;
    }
}
