using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.Compare.Types;

namespace Kv.Interop.Tests.Differential;

/// <summary>Generates reads and writes of a few keys, so that they often meet the borders of permissions.</summary>
internal sealed class GuardedKeys(Random random)
{
    private static readonly ByteString[] Keys =
        Array.ConvertAll(["\0", "a", "a\0", "aa", "b", "c", "c\0", "d", "e", "f", "g", "h"], ByteString.CopyFromUtf8);

    // A range_end of length 0, in a deletion and in a comparison.
    private static readonly byte[] EmptyEnd = [0x12, 0];
    private static readonly byte[] EmptyCompareEnd = [0x82, 0x04, 0];

    // Whether the current request has a range whose end is not above its key. If etcd proposes such a transaction and
    // refuses it, kv-node can apply it; see UserAccess.Covers.
    private bool _hasEmptyRange;

    /// <summary>A key, or a range that may be empty, reversed or without an end.</summary>
    public (ByteString Key, ByteString End) NextRange()
    {
        int first = random.Next(Keys.Length);
        return random.Next(20) switch
        {
            < 6 => (Keys[first], ByteString.Empty),
            < 17 => (Keys[first], Keys[Math.Min(first + random.Next(1, 5), Keys.Length - 1)]),
            17 => (Keys[first], KeySpace.Unbounded),
            _ => (Keys[first], random.Pick(Keys)),
        };
    }

    public VerdictStep Next(string user)
    {
        _hasEmptyRange = false;
        VerdictStep step = NextOfAnyKind(user);
        bool isEmptyRead = step.Request is RangeRequest read && read.Key == read.RangeEnd;
        return _hasEmptyRange && !isEmptyRead ? step with { IsForKvNodeOnly = true } : step;
    }

    private VerdictStep NextOfAnyKind(string user) => random.Next(100) switch
    {
        < 25 => new VerdictStep(user, NextPut()),
        < 35 => new VerdictStep(user, NextDeletion()),
        < 50 => new VerdictStep(user, NextRead()),
        < 85 => new VerdictStep(user, NextTxn(depth: 1)),
        < 90 => NextWithEmptyEnd(user),
        < 95 => new VerdictStep(AuthRequests.Root, NextLeaseGrant()),
        < 99 => new VerdictStep(user, new LeaseRevokeRequest { ID = NextLease() }),
        _ => new VerdictStep(AuthRequests.Root, new CompactionRequest { Revision = random.Pick(-1, 2, long.MaxValue) }),
    };

    private VerdictStep NextWithEmptyEnd(string user)
    {
        if (random.OneIn(2))
        {
            var deletion = new DeleteRangeRequest { Key = random.Pick(Keys) };
            return new VerdictStep(user, deletion) { Suffix = EmptyEnd, IsForKvNodeOnly = true };
        }

        byte[] compare = [.. new Compare { Key = random.Pick(Keys) }.ToByteArray(), .. EmptyCompareEnd];
        var txn = new TxnRequest { Success = { new RequestOp { RequestPut = NextPut() } } };
        return new VerdictStep(user, txn) { Suffix = [0x0A, (byte)compare.Length, .. compare], IsForKvNodeOnly = true };
    }

    private TxnRequest NextTxn(int depth)
    {
        var txn = new TxnRequest();
        if (random.OneIn(2))
            txn.Compare.Add(NextComparison());
        for (int count = random.Next(1, 3); count > 0; count--)
            txn.Success.Add(NextOperation(depth));
        if (random.OneIn(4))
            txn.Failure.Add(NextOperation(depth));
        return txn;
    }

    // etcd is no reliable model for a put after a deletion without an end; see Transactions.
    private RequestOp NextOperation(int depth) => random.Next(10) switch
    {
        < 2 when NextDeletion() is { RangeEnd.Span: not [0] } deletion => new() { RequestDeleteRange = deletion },
        < 4 => new() { RequestRange = NextRead() },
        4 when depth < 3 => new() { RequestTxn = NextTxn(depth + 1) },
        _ => new() { RequestPut = NextPut() },
    };

    // The numbers include a result and a target that do not exist.
    private Compare NextComparison()
    {
        (ByteString key, ByteString end) = NextNotedRange();
        return new Compare
        {
            Key = key,
            RangeEnd = end,
            Result = (CompareResult)random.Next(5),
            Target = (CompareTarget)random.Next(6),
            Version = random.Next(-1, 3),
        };
    }

    private PutRequest NextPut()
    {
        var put = new PutRequest { Key = random.Pick(Keys), PrevKv = random.OneIn(4), IgnoreLease = random.OneIn(15) };
        if (!put.IgnoreLease && random.OneIn(4))
            put.Lease = NextLease();
        return put;
    }

    private DeleteRangeRequest NextDeletion()
    {
        (ByteString key, ByteString end) = NextNotedRange();
        return new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = random.OneIn(3) };
    }

    private RangeRequest NextRead()
    {
        (ByteString key, ByteString end) = NextNotedRange();
        return new RangeRequest { Key = key, RangeEnd = end, Limit = random.Pick(0, 0, -1, 1) };
    }

    private (ByteString Key, ByteString End) NextNotedRange()
    {
        (ByteString key, ByteString end) = NextRange();
        _hasEmptyRange |= end.Span is not ([] or [0]) && end.Span.SequenceCompareTo(key.Span) <= 0;
        return (key, end);
    }

    // No lease expires during a run.
    private LeaseGrantRequest NextLeaseGrant() =>
        new() { ID = NextLease(), TTL = random.Pick(1_000_000, 9_000_000_000, 9_000_000_001) };

    private long NextLease() => random.Pick(1, 2, -1, long.MaxValue);
}
