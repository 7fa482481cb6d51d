using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Computes HashKV exactly as etcd does, so that members of a mixed cluster agree. The hash includes all rows
/// after the last compaction, and those older rows that are visible at the requested revision. If no key is visible
/// there, it includes all rows that the compaction keeps, which is a quirk of etcd.</summary>
internal static class StoreHash
{
    private const int StepBudget = 512;

    public static KeyValueHash Compute(KeySpace space, in ReadPoint point, long revision)
    {
        var hash = new RowHash();
        long shownAt = HasVisibleKey(space, point.Index, revision) ? revision : point.Compacted;
        if (IsCompactionFinished(point))
        {
            AddOldExcept(ref hash, point, FindHidden(space, point, shownAt));
        }
        else
        {
            var group = new RowGroup();
            var old = new RowCursor(point.View, from: default);
            while (group.Fill(ref old, point.View, point.Compacted))
                AddOld(ref hash, space, point, group, shownAt);
        }

        var cursor = new RowCursor(point.View, new Revision(Math.Max(point.Compacted + 1, 0), 0));
        while (cursor.MoveNext() && cursor.Revision.Main <= revision)
            hash.Add(cursor.Revision, cursor.IsDelete, point.View.Read(cursor.Value));
        return new KeyValueHash(hash.Value, point.Compacted, revision);
    }

    private static bool IsCompactionFinished(in ReadPoint point) =>
        point.View.Pages.Read.TryOpenBucket(StoreBuckets.Name(StoreBucket.Meta), out Bucket meta) &&
        meta.TryGet(MetaKeys.FinishedCompaction, out ReadOnlySpan<byte> value) &&
        Revision.TryDecode(value, out Revision finished, out _) &&
        finished.Main == point.Compacted;

    // After a compaction has finished, the index has every row of the file. One pass over the keys that have older
    // revisions then finds all rows to skip, which is much cheaper than a lookup for each row.
    private static List<Revision> FindHidden(KeySpace space, in ReadPoint point, long shownAt)
    {
        var hidden = new List<Revision>();
        var scan = new IndexScan(KeyRange.All);
        while (!scan.IsDone)
        {
            lock (space.IndexLock)
                point.Index.CollectHidden(ref scan, point.Compacted, shownAt, hidden);
        }

        scan.Dispose();
        hidden.Sort();
        return hidden;
    }

    private static void AddOldExcept(ref RowHash hash, in ReadPoint point, List<Revision> hidden)
    {
        int next = 0;
        var cursor = new RowCursor(point.View, from: default);
        while (cursor.MoveNext() && cursor.Revision.Main <= point.Compacted)
        {
            if (next < hidden.Count && hidden[next] == cursor.Revision)
                next++;
            else if (!cursor.IsDelete)
                hash.Add(cursor.Revision, isDelete: false, point.View.Read(cursor.Value));
        }
    }

    // Hashes rows up to the compaction revision. Tombstones are skipped, because older etcd versions do not keep the
    // one at that revision.
    private static void AddOld(ref RowHash hash, KeySpace space, in ReadPoint point, RowGroup group, long shownAt)
    {
        StoreView view = point.View;
        Span<bool> isShown = stackalloc bool[RowGroup.RowsMax];
        lock (space.IndexLock)
        {
            for (int index = 0; index < group.Count; index++)
            {
                (Revision revision, bool isDelete, ValueSlice row) = group.Rows[index];
                isShown[index] = !isDelete &&
                    point.Index.TryGet(RowGroup.KeyOf(view, row), shownAt, out KeyState state) &&
                    state.Modified == revision;
            }
        }

        for (int index = 0; index < group.Count; index++)
        {
            (Revision revision, bool isDelete, ValueSlice row) = group.Rows[index];
            if (isShown[index])
                hash.Add(revision, isDelete, view.Read(row));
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
