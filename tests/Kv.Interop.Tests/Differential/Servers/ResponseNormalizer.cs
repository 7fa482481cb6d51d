using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;
using static Etcdserverpb.RangeRequest.Types;

namespace Kv.Interop.Tests.Differential;

/// <summary>Removes from a response whatever may differ between two correct servers: their IDs and terms, the time that
/// a lease has left, and each order that etcd leaves to chance.</summary>
internal static class ResponseNormalizer
{
    private static readonly Comparer<ByteString> KeyOrder =
        Comparer<ByteString>.Create((left, right) => left.Span.SequenceCompareTo(right.Span));

    public static ResponseHeader HeaderOf(IMessage response) =>
        (ResponseHeader)response.Descriptor.FindFieldByNumber(1).Accessor.GetValue(response);

    public static void Normalize(IMessage request, IMessage response)
    {
        if (HeaderOf(response) is { } header)
            (header.ClusterId, header.MemberId, header.RaftTerm) = (0, 0, 0);
        switch (response)
        {
            case RangeResponse range:
                NormalizeRange((RangeRequest)request, range);
                break;
            case TxnResponse txn:
                NormalizeTxn((TxnRequest)request, txn);
                break;
            case LeaseTimeToLiveResponse lease:
                lease.TTL = Math.Sign(lease.TTL);
                Replace(lease.Keys, [.. lease.Keys.Order(KeyOrder)]);
                break;
            case LeaseLeasesResponse list:
                Replace(list.Leases, [.. list.Leases.OrderBy(each => each.ID)]);
                break;
            case HashKVResponse hash:
                hash.HashRevision = 0; // etcd 3.5 does not have this field
                break;
        }
    }

    private static void NormalizeTxn(TxnRequest request, TxnResponse response)
    {
        IEnumerable<RequestOp> branch = response.Succeeded ? request.Success : request.Failure;
        foreach ((RequestOp operation, ResponseOp result) in branch.Zip(response.Responses))
        {
            if (operation.RequestRange is not null && result.ResponseRange is not null)
                NormalizeRange(operation.RequestRange, result.ResponseRange);
            if (operation.RequestTxn is not null && result.ResponseTxn is not null)
                NormalizeTxn(operation.RequestTxn, result.ResponseTxn);
        }
    }

    private static void NormalizeRange(RangeRequest request, RangeResponse response)
    {
        if (request.KeysOnly && ReferenceEtcd.MayOmitLeases)
        {
            foreach (KeyValue keyValue in response.Kvs)
                keyValue.Lease = 0;
        }

        if (request.SortTarget != SortTarget.Key)
            OrderTies(request, response);
    }

    // etcd's sort is not stable, so keys with the same version, revision or value can come in any order.
    private static void OrderTies(RangeRequest request, RangeResponse response)
    {
        List<KeyValue> ordered = [];
        while (ordered.Count < response.Kvs.Count)
        {
            KeyValue rank = RankOf(response.Kvs[ordered.Count], request.SortTarget);
            KeyValue[] tied =
                [.. response.Kvs.Skip(ordered.Count).TakeWhile(each => RankOf(each, request.SortTarget).Equals(rank))];

            // If the limit cuts through the last tie, any of the tied keys may be the ones that are returned.
            bool mayBeCut = response.More && ordered.Count + tied.Length == response.Kvs.Count;
            ordered.AddRange(mayBeCut ? tied.Select(_ => rank) : tied.OrderBy(each => each.Key, KeyOrder));
        }

        Replace(response.Kvs, ordered);
    }

    /// <summary>A copy with only the field that the range is sorted by.</summary>
    private static KeyValue RankOf(KeyValue keyValue, SortTarget target) => target switch
    {
        SortTarget.Version => new KeyValue { Version = keyValue.Version },
        SortTarget.Create => new KeyValue { CreateRevision = keyValue.CreateRevision },
        SortTarget.Mod => new KeyValue { ModRevision = keyValue.ModRevision },
        _ => new KeyValue { Value = keyValue.Value },
    };

    private static void Replace<T>(IList<T> items, List<T> replacements)
    {
        for (int index = 0; index < items.Count; index++)
            items[index] = replacements[index];
    }
}
