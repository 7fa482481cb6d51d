namespace Kv.Store;

/// <summary>Executes one validated put, on its own or in a transaction.</summary>
internal static class PutStep
{
    /// <summary>Whether the put needs the key's current KeyValue, for prev_kv, ignore_value or ignore_lease.</summary>
    public static bool NeedsPrevious(in PutRequestView put) => put.WantsPrevious || put.KeepsValue || put.KeepsLease;

    /// <summary>Executes the put. Returns the previous KeyValue if it was requested and exists. It is valid while the
    /// view is held. The view may be null if <see cref="NeedsPrevious"/> is false.</summary>
    /// <param name="isAnswered">Whether a client of this member waits for the response.</param>
    public static ValueSlice? Run(
        KeySpace space, StoreView? view, StoreWriter writer, in PutRequestView put, bool isAnswered)
    {
        if (view is null || !NeedsPrevious(put))
        {
            writer.Put(put.Key, put.Value, put.Lease);
            return null;
        }

        writer.CountRange();
        bool isUsed = isAnswered || put.KeepsValue || put.KeepsLease;
        ValueSlice? previous = isUsed ? Previous(space, view, writer.Revision, put.Key) : null;
        KeyValueView.TryRead(previous is { } found ? view.Read(found) : [], out KeyValueView row);
        writer.Put(put.Key, put.KeepsValue ? row.Value : put.Value, put.KeepsLease ? row.Lease : put.Lease);
        return put.WantsPrevious ? previous : null;
    }

    private static ValueSlice? Previous(KeySpace space, StoreView view, long revision, ReadOnlySpan<byte> key)
    {
        KeyState state;
        lock (space.IndexLock)
        {
            if (!space.Index.TryGet(key, revision, out state))
                return null;
        }

        return view.Find(state.Row);
    }
}
