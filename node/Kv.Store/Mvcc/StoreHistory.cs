namespace Kv.Store;

/// <summary>Reads past changes for watchers that are behind.</summary>
internal static class StoreHistory
{
    /// <summary>Passes changes to the sink and returns the next revision to read. It reads whole revisions, at least
    /// one, until it reaches <paramref name="revisionsMax"/> or <paramref name="bytesMax"/>.</summary>
    public static long Read(KeySpace space, long from, int revisionsMax, int bytesMax, IHistorySink sink)
    {
        int revisions = 0;
        long bytes = 0;
        long last = from - 1;
        using var cursor = new HistoryCursor(space, new Revision(from, 0));
        while (cursor.MoveNext())
        {
            if (cursor.Revision.Main != last)
            {
                if (revisions == revisionsMax || (revisions > 0 && bytes >= bytesMax))
                    return cursor.Revision.Main;
                revisions++;
                last = cursor.Revision.Main;
            }

            if (!sink.Wants(cursor.Key))
                continue;
            Change change = Make(cursor);
            bytes += change.KeyValue.Length;
            sink.Add(change);
        }

        return Math.Max(cursor.Current, from) + 1;
    }

    public static void ReadRevision(KeySpace space, Revision from, IRevisionSink sink)
    {
        using var cursor = new HistoryCursor(space, from);
        while (cursor.MoveNext() && cursor.Revision.Main == from.Main)
        {
            if (sink.Wants(cursor.Key, cursor.IsDelete) && !sink.TryAdd(Make(cursor)))
                return;
        }
    }

    /// <inheritdoc cref="MvccStore.CheckEachRow"/>
    public static void Check(KeySpace space, CancellationToken cancellation)
    {
        StoreView view = space.Backend.Hold();
        try
        {
            using IEnumerator<RowSummary> found = FoundRows.Read(view.Pages.Read, cancellation).GetEnumerator();
            foreach (RowSummary written in view.Pages.Rows.Read())
            {
                if (!found.MoveNext() || found.Current.Revision > written.Revision)
                    throw view.Missing(written.Revision);
                if (found.Current != written)
                    throw view.Changed(written.Revision);
            }
        }
        finally
        {
            Backend.Release(view);
        }
    }

    private static Change Make(in HistoryCursor row)
    {
        ValueSlice value = row.ReadValue();
        ReadOnlyMemory<byte> keyValue = row.IsDelete ? Deletion(row.Key, row.Revision.Main) : row.View.Keep(value);
        ReadOnlyMemory<byte> key = keyValue.Slice(KeyValueCodec.KeyOffset(row.Key.Length), row.Key.Length);
        return new Change(row.Revision, row.IsDelete, key, keyValue);
    }

    private static byte[] Deletion(ReadOnlySpan<byte> key, long revision)
    {
        byte[] deletion = new byte[KeyValueCodec.SizeOfDeletion(key.Length, revision)];
        KeyValueCodec.WriteDeletion(deletion, key, revision);
        return deletion;
    }
}
