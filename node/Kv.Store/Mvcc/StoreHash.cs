using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Computes HashKV exactly as etcd does, so that members of a mixed cluster agree. The hash includes all rows
/// after the last compaction, and those older rows that are visible at the requested revision. If no key is visible
/// there, it includes all rows that the compaction keeps, which is a quirk of etcd.</summary>
internal sealed class StoreHash
{
    private const int StepBudget = 512;

    private readonly ReadPoint _point;
    private readonly long _revision;
    private readonly IEnumerable<RowSummary> _hidden;

    /// <summary>Takes from the index all that the hash at a readable revision needs.</summary>
    public StoreHash(KeySpace space, in ReadPoint point, long revision)
    {
        (_point, _revision) = (point, revision);
        _hidden = FindHidden(space, point, revision);
    }

    /// <summary>Needs the read point's view, but no longer its index.</summary>
    public KeyValueHash Compute(HashSource source, CancellationToken cancellation)
    {
        PinnedPages pages = _point.View.Pages;
        RowList committed = source == HashSource.File ? FoundRows.List(pages, cancellation) : pages.Rows;
        RowList rows = committed.Append(_point.View.PendingRows(_revision));
        return new KeyValueHash(rows.AppendTo(RowHash.OfNoRows, _revision, _hidden), _point.Compacted, _revision);
    }

    /// <summary>The hash that etcd computes during a compaction. The previous compaction must have finished.</summary>
    /// <param name="rows">The rows before any of the dropped ones is deleted.</param>
    /// <param name="isAnyKept">Whether the compaction keeps any row up to its revision.</param>
    public static KeyValueHash OfCompaction(RowList rows, CompactionJob job, RowSorter dropped, bool isAnyKept)
    {
        IEnumerable<RowSummary> skipped = dropped.Sorted().TakeWhile(row => row.Id.Main <= job.Previous);
        if (!isAnyKept)
            skipped = skipped.Where(row => row.IsDelete && row.Id.Main == job.Previous);
        return new KeyValueHash(rows.AppendTo(RowHash.OfNoRows, job.Revision, skipped), job.Previous, job.Revision);
    }

    private static bool IsCompactionFinished(in ReadPoint point) =>
        point.View.Pages.Read.TryOpenBucket(StoreBuckets.Name(StoreBucket.Meta), out Bucket meta) &&
        meta.TryGet(MetaKeys.FinishedCompaction, out ReadOnlySpan<byte> value) &&
        Revision.TryDecode(value, out Revision finished, out _) &&
        finished.Main == point.Compacted;

    // Returns the rows up to the compaction revision that are not hashed, in revision order, for one enumeration.
    // They include all tombstones, because older etcd versions do not keep the one at that revision.
    private static IEnumerable<RowSummary> FindHidden(KeySpace space, ReadPoint point, long revision)
    {
        if (point.Compacted < 0)
            return [];
        long shownAt = HasVisibleKey(space, point.Index, revision) ? revision : point.Compacted;

        // Once a compaction has finished, the index has every row of the file, and only keys with older revisions hide
        // any. Until then, the file has further rows, which are found as those that the index does not show.
        bool knowsAll = IsCompactionFinished(point);
        var found = new RowSorter { IsOutsideHeap = !knowsAll };
        var scan = new IndexScan(KeyRange.All);
        while (!scan.IsDone)
        {
            lock (space.IndexLock)
            {
                point.Index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to);
                if (!knowsAll)
                    CollectShown(point, leaf.Slots[from..to], shownAt, found);
                else if (leaf.PastCount > 0)
                    CollectHidden(point, leaf.Slots[from..to], shownAt, found);
            }
        }

        scan.Dispose();
        return knowsAll ? found.TakeSorted() : OldRowsExcept(point, found.TakeSorted());
    }

    private static void CollectShown(in ReadPoint point, ReadOnlySpan<KeySlot> slots, long shownAt, RowSorter shown)
    {
        foreach (ref readonly KeySlot slot in slots)
        {
            if (point.Index.IsVisible(slot, shownAt, out KeyState state) && state.Row.Main <= point.Compacted)
                shown.Add(new RowSummary(state.Row, IsDelete: false));
        }
    }

    private static void CollectHidden(in ReadPoint point, ReadOnlySpan<KeySlot> slots, long shownAt, RowSorter hidden)
    {
        foreach (ref readonly KeySlot slot in slots)
        {
            if (slot.HasPast)
                point.Index.CollectHidden(slot, point.Compacted, shownAt, hidden);
        }
    }

    private static IEnumerable<RowSummary> OldRowsExcept(ReadPoint point, IEnumerable<RowSummary> shownRows)
    {
        using IEnumerator<RowSummary> shown = shownRows.GetEnumerator();
        bool hasShown = shown.MoveNext();
        foreach (RowSummary row in point.View.Pages.Rows.Read().Concat(point.View.PendingRows(point.Compacted)))
        {
            if (row.Id.Main > point.Compacted)
                yield break;
            if (hasShown && shown.Current.Revision == row.Revision)
                hasShown = shown.MoveNext();
            else
                yield return row;
        }
    }

    public static bool HasVisibleKey(KeySpace space, KeyIndex keys, long revision)
    {
        long counted = 0;
        var scan = new IndexScan(KeyRange.All);
        while (counted == 0 && !scan.IsDone)
        {
            int budget = StepBudget;
            lock (space.IndexLock)
                counted += keys.Count(ref scan, revision, ref budget);
        }

        scan.Dispose();
        return counted > 0;
    }
}
