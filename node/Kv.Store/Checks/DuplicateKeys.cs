using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>Detects a key that a transaction would put twice, or both put and delete. The two branches are checked
/// separately, because only one runs. Clients rely on what etcd accepts, so the check has the same gaps as etcd's:
/// <list type="bullet">
/// <item>Deletions of an open-ended or empty range are ignored, except by <see cref="PutsOfDeletedKeys"/>.</item>
/// <item>A put in a nested transaction conflicts with deletions in earlier ones, not in later ones.</item>
/// <item>The two branches of a nested transaction never conflict with each other.</item>
/// </list>
/// All of that follows from one order. The check visits the deletions of a branch, then its nested transactions, and
/// then its puts. A put conflicts if a write that was visited earlier covers its key, unless that write is in the other
/// branch of an enclosing transaction. One object makes one check.</summary>
internal sealed class DuplicateKeys
{
    private readonly ReadOnlyMemory<byte> _request;

    /// <summary>The writes in the order of the visit. The end is empty for a single key.</summary>
    private readonly List<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> End)> _visited = [];

    // These two count the visited writes that can run together with the present branch.
    private readonly Dictionary<ReadOnlyMemory<byte>, int> _keys = [with(new SameBytes())];
    private readonly RangeCounts _ranges;

    private DuplicateKeys(ReadOnlyMemory<byte> request)
    {
        _request = request;
        List<ReadOnlyMemory<byte>> bounds = [];
        var txn = new TxnRequestView(request.Span);
        CollectBounds(txn.Success, bounds);
        CollectBounds(txn.Failure, bounds);
        _ranges = new RangeCounts(bounds);
    }

    public static KvError Check(ReadOnlyMemory<byte> txn)
    {
        var view = new TxnRequestView(txn.Span);
        if (!CanCollide(view.Success) && !CanCollide(view.Failure))
            return KvError.None;

        return new DuplicateKeys(txn).HasConflict(view) ? KvError.DuplicateKey : PutsOfDeletedKeys.Check(txn.Span);
    }

    // Fast path: most branches have at most one write, which cannot conflict.
    private static bool CanCollide(MessageList operations)
    {
        int writes = 0;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Txn)
                return true;
            writes += operation.Kind is RequestOpKind.Put or RequestOpKind.DeleteRange ? 1 : 0;
        }

        return writes > 1;
    }

    private static int BytesOf(MessageList operations)
    {
        int bytes = 0;
        foreach (ReadOnlySpan<byte> message in operations)
            bytes += message.Length;
        return bytes;
    }

    private static bool TryReadBoundedDeletion(RequestOpView operation, out KeyRange range)
    {
        range = default;
        if (operation.Kind != RequestOpKind.DeleteRange)
            return false;
        DeleteRangeRequestView.TryRead(operation.Request, out DeleteRangeRequestView deletion);
        range = deletion.Range;
        return !range.IsOpenEnded && !range.IsEmpty;
    }

    private void CollectBounds(MessageList operations, List<ReadOnlyMemory<byte>> bounds)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Txn)
            {
                var nested = new TxnRequestView(operation.Request);
                CollectBounds(nested.Success, bounds);
                CollectBounds(nested.Failure, bounds);
            }
            else if (TryReadBoundedDeletion(operation, out KeyRange range) && !range.IsSingle)
            {
                bounds.Add(PieceOf(range.Key));
                bounds.Add(PieceOf(range.End));
            }
        }
    }

    // The writes of the first branch must not count while the second is visited. The smaller branch goes first, so
    // that a write is taken out at most a logarithmic number of times, however deeply it is nested.
    private bool HasConflict(TxnRequestView txn)
    {
        bool isSuccessSmaller = BytesOf(txn.Success) < BytesOf(txn.Failure);
        int start = _visited.Count;
        if (HasConflict(txn.Branch(isSuccessSmaller)))
            return true;

        Range smaller = start.._visited.Count;
        Count(smaller, -1);
        if (HasConflict(txn.Branch(!isSuccessSmaller)))
            return true;
        Count(smaller, +1);
        return false;
    }

    private bool HasConflict(MessageList operations)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (TryReadBoundedDeletion(operation, out KeyRange range))
                Visit(PieceOf(range.Key), PieceOf(range.End));
        }

        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Txn && HasConflict(new TxnRequestView(operation.Request)))
                return true;
        }

        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind != RequestOpKind.Put)
                continue;

            PutRequestView.TryRead(operation.Request, out PutRequestView put);
            ReadOnlyMemory<byte> key = PieceOf(put.Key);
            if (_keys.GetValueOrDefault(key) > 0 || _ranges.Covers(key.Span))
                return true;
            Visit(key, end: default);
        }

        return false;
    }

    private void Visit(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> end)
    {
        _visited.Add((key, end));
        Count(^1.., +1);
    }

    private void Count(Range writes, int change)
    {
        foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> end) in CollectionsMarshal.AsSpan(_visited)[writes])
        {
            if (end.IsEmpty)
                CollectionsMarshal.GetValueRefOrAddDefault(_keys, key, out _) += change;
            else
                _ranges.Add(key.Span, end.Span, change);
        }
    }

    private ReadOnlyMemory<byte> PieceOf(ReadOnlySpan<byte> piece)
    {
        if (piece.IsEmpty)
            return default;

        bool isInside = _request.Span.Overlaps(piece, out int offset);
        Invariant.Require(isInside);
        return _request.Slice(offset, piece.Length);
    }

    private sealed class SameBytes : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public bool Equals(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
            left.Span.SequenceEqual(right.Span);

        public int GetHashCode(ReadOnlyMemory<byte> bytes)
        {
            var hash = new HashCode();
            hash.AddBytes(bytes.Span);
            return hash.ToHashCode();
        }
    }
}
