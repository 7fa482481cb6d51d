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
        var group = new RowGroup();
        long shownAt = HasVisibleKey(space, point.Index, revision) ? revision : point.Compacted;
        var old = new RowCursor(point.View, from: default);
        while (group.Fill(ref old, point.View, point.Compacted))
            AddOld(ref hash, space, point, group, shownAt);

        var cursor = new RowCursor(point.View, new Revision(Math.Max(point.Compacted + 1, 0), 0));
        while (cursor.MoveNext() && cursor.Revision.Main <= revision)
            hash.Add(cursor.Revision, cursor.IsDelete, point.View.Read(cursor.Value));
        return new KeyValueHash(hash.Value, point.Compacted, revision);
    }

    // Hashes rows up to the compaction revision. Tombstones are skipped, because older etcd versions do not keep the
    // one at that revision.
    private static void AddOld(ref RowHash hash, KeySpace space, in ReadPoint point, RowGroup group, long shownAt)
    {
        StoreView view = point.View;
        Span<bool> isShown = stackalloc bool[RowGroup.RowsMax];
        lock (space.Gate)
        {
            for (int index = 0; index < group.Count; index++)
            {
                (Revision revision, bool isDelete, ValueSlice row) = group.Rows[index];
                isShown[index] = !isDelete &&
                    point.Index.TryGet(RowGroup.KeyOf(view, row, revision), shownAt, out KeyState state) &&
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

    private static bool HasVisibleKey(KeySpace space, KeyIndex keys, long revision)
    {
        long counted = 0;
        var scan = new IndexScan(KeyRange.All);
        while (counted == 0 && !scan.IsDone)
        {
            int budget = StepBudget;
            lock (space.Gate)
                counted += keys.Count(ref scan, revision, ref budget);
        }

        scan.Dispose();
        return counted > 0;
    }
}
