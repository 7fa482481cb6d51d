using System.Buffers;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;
using Membershippb;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>The parsers of requests, log entries and the page file. Whatever passes a check is also executed, because
/// an entry that cannot be applied would stop every member.</summary>
internal static class StoreTargets
{
    private const int PatchBytes = 4;

    private static readonly RangeRequest Everything = Some.Range("\0", "\0");

    /// <summary>The first byte selects the method.</summary>
    public static FuzzTarget Requests { get; } = new(RequestExamples, AcceptsRequest);

    /// <summary>Several entries, as a peer forwards them.</summary>
    public static FuzzTarget Entries { get; } = new(EntryExamples, AcceptsEntries);

    /// <summary>Changes to a valid file. Each is a page, an offset of two bytes, and a value.</summary>
    public static FuzzTarget PageFile { get; } = new(() => [[0, 0xFF, 3, 0]], AcceptsPageFile);

    private static IEnumerable<byte[]> RequestExamples()
    {
        var range = new RangeRequest(Everything) { Limit = 2, Revision = 9, MinModRevision = 1, KeysOnly = true };
        range.SortTarget = RangeRequest.Types.SortTarget.Value;
        TxnRequest txn = Some.Txn(["+a", "-b c", "=a", "(+c,+d|+e)"]);
        txn.Compare.Add(new Compare { Key = "a".Bytes(), RangeEnd = "z".Bytes(), Version = 3 });
        txn.Failure.Add(Some.Op(range));
        yield return [0, .. range.ToByteArray()];
        yield return [1, .. new PutRequest(Some.Put("a", "v", lease: 1)) { PrevKv = true }.ToByteArray()];
        yield return [2, .. new DeleteRangeRequest(Some.Delete("a", "d")) { PrevKv = true }.ToByteArray()];
        yield return [3, .. txn.ToByteArray()];
        yield return [3, .. Some.Txn([Some.Op(range)]).ToByteArray()];
    }

    private static bool AcceptsRequest(byte[] input) => input is [var kind, .. var body] && (kind % 4) switch
    {
        0 => RequestChecks.Range(body) == KvError.None && Read(body),
        1 => RequestChecks.Put(body) == KvError.None && Write(LoggedRequest.PutField, body, PutResponse.Parser),
        2 => RequestChecks.DeleteRange(body) == KvError.None
            && Write(LoggedRequest.DeleteRangeField, body, DeleteRangeResponse.Parser),
        _ => RequestChecks.Txn(body, operationsMax: 128) == KvError.None
            && Write(LoggedRequest.TxnField, body, TxnResponse.Parser),
    };

    private static bool Read(byte[] request)
    {
        using FuzzedStore store = new FuzzedStore().Open();
        RangeRequest.Parser.ParseFrom(request);
        if (RequestChecks.RangeStream(request) == KvError.None)
        {
            for (RangeStream stream = store.Parts.Kv.OpenStream(request, messageBytes: 100); !stream.IsDone;)
                stream.Next(default).Dispose();
        }

        return ReadRange(store, request) is not null;
    }

    private static RangeResponse? ReadRange(FuzzedStore store, byte[] request)
    {
        RangeReply reply = store.Parts.Kv.Range(request, default);
        if (reply.Error == KvError.None)
            return RangeResponse.Parser.ParseFrom(reply.TakeEncoded());
        reply.Dispose();
        return null;
    }

    private static bool Write(int field, byte[] request, MessageParser response)
    {
        using FuzzedStore store = new FuzzedStore().Open();
        byte[] entry = LoggedRequest.Encode(field, new ReadOnlySequence<byte>(request), id: 1);
        InternalRaftRequest.Parser.ParseFrom(entry); // an etcd member must be able to apply it too
        Assert.True(ForwardedEntries.HoldsRequest(entry));
        var reply = new Reply();
        if (field == LoggedRequest.TxnField)
        {
            _ = (QuotaCost.Txn(request), AnswerMeasure.Of(store.Parts.Kv, RequestOpKind.Txn, request));
            using var read = new ResponseBuffer();
            if (!RequestCost.OfTxn(store.Parts.Kv, request, int.MaxValue).IsLong && RequestChecks.IsReadOnly(request))
                store.Parts.Kv.ReadTxn(request, default, read, out _);
        }

        return store.Apply(entry, reply) == KvError.None
            && response.ParseFrom(reply.Writer.TakeEncoded()) is not null;
    }

    private static IEnumerable<byte[]> EntryExamples()
    {
        var permission = new Authpb.Permission { Key = "a".Bytes(), RangeEnd = "c".Bytes() };
        var checkpoint = new LeaseCheckpoint { ID = 2, RemainingTTL = 3 };
        var user = new RequestHeader { ID = 1, Username = "u", AuthRevision = 9 };
        InternalRaftRequest[][] examples =
        [
            [new() { Put = Some.Put("a", "v", lease: 1) }, new() { Txn = Some.Txn(["+a", "=a", "(+c|-e f)"]) }],
            [new() { Compaction = new() { Revision = 9 } }, new() { DeleteRange = Some.Delete("a", "e") }],
            [
                new() { LeaseGrant = new() { ID = 2, TTL = 5 } },
                new() { LeaseCheckpoint = new() { Checkpoints = { checkpoint } } },
                new() { LeaseRevoke = new() { ID = 1 } },
            ],
            [new() { Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace } }],
            [
                new() { AuthRoleAdd = new() { Name = "root" } },
                new() { AuthRoleGrantPermission = new() { Name = "root", Perm = permission } },
                new() { AuthUserAdd = new() { Name = "root", HashedPassword = "aGFzaA==" } },
                new() { AuthUserGrantRole = new() { User = "root", Role = "root" } },
                new() { AuthUserChangePassword = new() { Name = "u", HashedPassword = "aGFzaA==" } },
                new() { AuthEnable = new() },
                new() { Header = user, Put = Some.Put("a") },
                new() { Authenticate = new() { Name = "u", SimpleToken = "t" } },
            ],
            [new() { AuthUserDelete = new() { Name = "u" } }, new() { AuthRoleDelete = new() { Role = "r" } }],
            [
                new() { ClusterVersionSet = new() { Ver = "3.6.0" } },
                new() { DowngradeInfoSet = new() { Enabled = true, Ver = "3.5.0" } },
                new() { ClusterMemberAttrSet = new() { MemberID = 2, MemberAttributes = new Attributes() } },
            ],
        ];
        return examples.Select(entries => FuzzTarget.Join(entries.Select(entry => entry.ToByteArray())));
    }

    private static bool AcceptsEntries(byte[] input)
    {
        byte[][] entries = [.. FuzzTarget.Split(input)];
        if (!entries.All(entry => ForwardedEntries.HoldsRequest(entry)))
            return false;
        using FuzzedStore store = new FuzzedStore().Open();
        foreach (byte[] entry in entries)
            store.Apply(entry, new Reply());
        RangeResponse? before = ReadRange(store, Everything.ToByteArray());
        Assert.Equal(before, ReadRange(store.Open(), Everything.ToByteArray()));
        return true;
    }

    private static bool AcceptsPageFile(byte[] input)
    {
        byte[] file = FuzzedStore.File;
        foreach (byte[] patch in input.Chunk(PatchBytes).Where(patch => patch.Length == PatchBytes))
        {
            // Most of a page's structure is at its start.
            int offset = patch[2] < 128 ? patch[1] + (256 * (patch[2] % 4)) : patch[1] % 64;
            file[((patch[0] * FuzzedStore.PageSize) + offset) % file.Length] = patch[3];
        }

        using var store = new FuzzedStore(file);
        try
        {
            store.Open().Parts.Kv.Range(Everything.ToByteArray(), default).Dispose();
            store.Parts.Kv.HashKv(revision: 0, out _);
            store.Apply(new InternalRaftRequest { DeleteRange = Some.Delete("a", "d") }.ToByteArray());
            store.Apply(new InternalRaftRequest { LeaseRevoke = new() { ID = 1 } }.ToByteArray());
            store.Open();
            return true;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }
}
