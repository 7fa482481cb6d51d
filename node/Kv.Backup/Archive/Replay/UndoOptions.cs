using Google.Protobuf;
using Mvccpb;

namespace Kv.Backup;

/// <summary>The options of <c>archive undo</c>.</summary>
/// <param name="Revision">The revision of the cluster to compare with. Keys that have changed since are not written.
/// </param>
public sealed record UndoOptions(ByteString Prefix, long Revision)
{
    public Func<ByteString, bool> IsWanted { get; init; } = _ => true;

    public bool DeletesNew { get; init; }

    /// <summary>If false, the changes are only listed.</summary>
    public bool Writes { get; init; }

    /// <summary>Returns both versions of each selected key that differs, in the order of the keys.</summary>
    public async IAsyncEnumerable<(KeyValue? Then, KeyValue? Now)> CompareAsync(KeyReader old, KeyReader compared)
    {
        await using IAsyncEnumerator<KeyValue> past = ListAsync(old).GetAsyncEnumerator();
        await using IAsyncEnumerator<KeyValue> live = ListAsync(compared).GetAsyncEnumerator();
        (bool hasPast, bool hasLive) = (await past.MoveNextAsync(), await live.MoveNextAsync());
        while (hasPast || hasLive)
        {
            int order = !hasLive ? -1 : !hasPast ? 1 : past.Current.Key.Span.SequenceCompareTo(live.Current.Key.Span);
            (KeyValue? then, KeyValue? now) = (order <= 0 ? past.Current : null, order >= 0 ? live.Current : null);
            if (then?.Value != now?.Value || then?.Lease != now?.Lease)
                yield return (then, now);
            hasPast = order <= 0 ? await past.MoveNextAsync() : hasPast;
            hasLive = order >= 0 ? await live.MoveNextAsync() : hasLive;
        }
    }

    private IAsyncEnumerable<KeyValue> ListAsync(KeyReader store) =>
        store.ListAsync(Prefix).Where(each => IsWanted(each.Key));
}
