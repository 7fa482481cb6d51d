using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.RangeRequest.Types;

namespace Kv.Interop.Tests.Differential;

/// <summary>Generates puts, deletions and ranges with all their options. A few of them are invalid.</summary>
internal sealed class KeyRequests(Random random, KeySpace keys, Revisions revisions)
{
    /// <summary>A put that cannot fail.</summary>
    public PutRequest NextPlainPut() =>
        new() { Key = keys.NextKey(), Value = keys.NextValue(), PrevKv = random.OneIn(3) };

    public PutRequest NextPut()
    {
        PutRequest put = NextPlainPut();
        put.IgnoreValue = random.OneIn(12);
        put.IgnoreLease = random.OneIn(12);

        // A put is invalid if it has a value or a lease that it also asks to ignore, or if it has no key.
        bool mayBeInvalid = random.OneIn(30);
        if (put.IgnoreValue && !mayBeInvalid)
            put.Value = ByteString.Empty;
        if (random.OneIn(5) && (!put.IgnoreLease || mayBeInvalid))
            put.Lease = keys.NextLease();
        if (random.OneIn(1000))
            put.Key = ByteString.Empty;
        return put;
    }

    // Wide deletions are rare, so that the store has time to grow.
    public DeleteRangeRequest NextDeletion()
    {
        (ByteString key, ByteString end) = random.OneIn(500) ? keys.NextWideRange() : keys.NextNarrowRange(3);
        return new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = random.OneIn(2) };
    }

    public RangeRequest NextRange()
    {
        (ByteString key, ByteString end) = random.OneIn(100) ? keys.NextWideRange() : keys.NextNarrowRange(20);
        var range = new RangeRequest
        {
            Key = random.OneIn(1000) ? ByteString.Empty : key,
            RangeEnd = end,
            Revision = random.OneIn(3) ? revisions.NextAny() : 0,
            Limit = random.OneIn(3) ? random.Next(-1, 8) : 0,
            Serializable = random.OneIn(10),
            KeysOnly = random.OneIn(6),
            CountOnly = random.OneIn(10),
        };
        if (random.OneIn(3))
            AddSorting(range);
        if (random.OneIn(5))
            AddFilters(range);
        return range;
    }

    private void AddSorting(RangeRequest range)
    {
        range.SortOrder = random.Pick(Enum.GetValues<SortOrder>());
        range.SortTarget = random.Pick(Enum.GetValues<SortTarget>());

        // Without the values, the comparison could not tell which keys are tied; see ResponseNormalizer.
        if (range.SortTarget == SortTarget.Value)
            range.KeysOnly = false;
    }

    private void AddFilters(RangeRequest range)
    {
        range.MinModRevision = NextBound();
        range.MaxModRevision = NextBound();
        range.MinCreateRevision = NextBound();
        range.MaxCreateRevision = NextBound();
    }

    private long NextBound() => random.OneIn(3) ? revisions.NextRecent() : 0;
}
