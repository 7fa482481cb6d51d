using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.Compare.Types;

namespace Kv.Interop.Tests.Differential;

/// <summary>Generates nested transactions with every kind of comparison. It avoids the shapes for which etcd is no
/// reliable model:
/// <list type="bullet">
/// <item>A put after an open-ended deletion. etcd can lose that key in a compaction.</item>
/// <item>A put that can fail, after a read that fails. etcd 3.5 reports the put's error, while 3.7 and kv-node
/// report the first error.</item>
/// <item>A put that can fail both for its lease and for its key. etcd 3.5 checks the key first, while 3.7 and kv-node
/// check the lease first.</item>
/// </list></summary>
internal sealed class Transactions(Random random, KeySpace keys, Revisions revisions, KeyRequests requests)
{
    private const int DepthMax = 3;

    // These describe the operations that the current transaction has so far, in any branch.
    private bool _hasOpenEndedDeletion;
    private bool _hasFailingRead;

    public TxnRequest NextWriting()
    {
        (_hasOpenEndedDeletion, _hasFailingRead) = (false, false);
        return NextNested(depth: 1);
    }

    public TxnRequest NextReadOnly() => NextWith(() => new RequestOp { RequestRange = requests.NextRange() });

    /// <summary>A transaction that always changes two keys, so that its last row has a sub-revision above 0.</summary>
    public TxnRequest NextWithTwoPuts()
    {
        PutRequest first = requests.NextPlainPut();
        var second = new PutRequest { Key = ByteString.CopyFrom([.. first.Key, (byte)'+']) };
        RequestOp[] puts = [new() { RequestPut = first }, new() { RequestPut = second }];
        return new TxnRequest { Success = { puts } };
    }

    private TxnRequest NextNested(int depth) => NextWith(() => NextOperation(depth));

    private TxnRequest NextWith(Func<RequestOp> nextOperation)
    {
        var txn = new TxnRequest();
        for (int count = random.Pick(0, 1, 1, 1, 2, 3); count > 0; count--)
            txn.Compare.Add(NextComparison());
        for (int count = random.Next(5); count > 0; count--)
            txn.Success.Add(nextOperation());
        for (int count = random.Next(4); count > 0; count--)
            txn.Failure.Add(nextOperation());
        return txn;
    }

    private RequestOp NextOperation(int depth) => random.Next(20) switch
    {
        < 9 when !_hasOpenEndedDeletion => new RequestOp { RequestPut = NextPut() },
        < 12 => new RequestOp { RequestDeleteRange = NextDeletion() },
        < 15 when depth < DepthMax => new RequestOp { RequestTxn = NextNested(depth + 1) },
        _ => new RequestOp { RequestRange = NextRange() },
    };

    private PutRequest NextPut()
    {
        if (_hasFailingRead || random.OneIn(2))
            return requests.NextPlainPut();
        PutRequest put = requests.NextPut();
        if (put.IgnoreValue)
            put.Lease = 0;
        return put;
    }

    private DeleteRangeRequest NextDeletion()
    {
        DeleteRangeRequest deletion = requests.NextDeletion();
        _hasOpenEndedDeletion |= deletion.RangeEnd == KeySpace.Unbounded;
        return deletion;
    }

    private RangeRequest NextRange()
    {
        RangeRequest range = requests.NextRange();
        _hasFailingRead |= !revisions.IsReadable(range.Revision);
        return range;
    }

    private Compare NextComparison()
    {
        (ByteString key, ByteString end) = random.OneIn(200) ? keys.NextWideRange() : keys.NextNarrowRange(3);
        var compare = new Compare
        {
            Key = key,
            RangeEnd = end,
            Result = random.Pick(Enum.GetValues<CompareResult>()),
            Target = random.Pick(Enum.GetValues<CompareTarget>()),
        };

        // A few operands do not fit the target. Both servers then compare with zero.
        SetOperand(compare, random.OneIn(50) ? random.Pick(Enum.GetValues<CompareTarget>()) : compare.Target);
        return compare;
    }

    private void SetOperand(Compare compare, CompareTarget kind)
    {
        switch (kind)
        {
            case CompareTarget.Version:
                compare.Version = random.Next(4);
                break;
            case CompareTarget.Create:
                compare.CreateRevision = random.OneIn(3) ? 0 : revisions.NextRecent();
                break;
            case CompareTarget.Mod:
                compare.ModRevision = random.OneIn(3) ? 0 : revisions.NextRecent();
                break;
            case CompareTarget.Value:
                compare.Value = keys.NextShortValue();
                break;
            default:
                compare.Lease = random.OneIn(2) ? 0 : keys.NextLease();
                break;
        }
    }
}
