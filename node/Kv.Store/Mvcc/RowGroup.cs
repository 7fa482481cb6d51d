namespace Kv.Store;

/// <summary>A small batch of rows to look up in the index together. Their keys are read beforehand, so that page faults
/// do not occur under the index lock.</summary>
internal sealed class RowGroup
{
    public const int RowsMax = 64;

    private readonly (Revision Revision, bool IsDelete, ValueSlice Value)[] _rows =
        new (Revision, bool, ValueSlice)[RowsMax];

    public ReadOnlySpan<(Revision Revision, bool IsDelete, ValueSlice Value)> Rows => _rows.AsSpan(0, Count);

    public int Count { get; private set; }

    /// <summary>Loads the next rows, up to and including revision <paramref name="main"/>. Returns false if there are
    /// none.</summary>
    public bool Fill(ref RowCursor cursor, StoreView view, long main)
    {
        Count = 0;
        while (Count < RowsMax && cursor.MoveNext() && cursor.Revision.Main <= main)
        {
            _ = KeyOf(view, cursor.Value);
            _rows[Count++] = (cursor.Revision, cursor.IsDelete, cursor.Value);
        }

        return Count > 0;
    }

    /// <summary>The key to look a row up by. If the row is damaged, the index may not have it under that key.</summary>
    public static ReadOnlySpan<byte> KeyOf(StoreView view, ValueSlice row)
    {
        _ = KeyValueView.TryRead(view.Read(row), out KeyValueView keyValue);
        return keyValue.Key;
    }
}
