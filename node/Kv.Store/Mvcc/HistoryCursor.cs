namespace Kv.Store;

/// <summary>Iterates over rows in revision order, and checks them against the key index. Damage can change a row's key
/// or hide the row, and a watcher would then miss its event. Revisions after the last compaction have no gaps, so the
/// index is searched for a lost row only where the file has a gap, or a row that the index does not know.
/// <para>It does not delay compactions, and skips the rows that they have dropped from the index.</para></summary>
internal ref struct HistoryCursor
{
    private readonly KeySpace _space;
    private readonly KeyIndex _index;
    private RowCursor _rows;
    private RowId _row;
    private Revision _next;
    private bool _isSuspect;

    public HistoryCursor(KeySpace space, Revision from)
    {
        lock (space.IndexLock)
            (_index, View, Current) = (space.Index, space.Backend.Hold(), space.Current);
        (_space, _next) = (space, from);
        _rows = new RowCursor(View, from);
    }

    public StoreView View { get; }

    /// <summary>The revision with which the rows end.</summary>
    public long Current { get; }

    public readonly Revision Revision => _row.Revision;

    public readonly bool IsDelete => _rows.IsDelete;

    public ReadOnlySpan<byte> Key { get; private set; }

    /// <exception cref="Kv.Files.CorruptDataException">A row is missing.</exception>
    public bool MoveNext()
    {
        bool isThere = MoveToKnown() && _row.Main <= Current;
        RequireNoneBefore(isThere ? Revision : new Revision(Current + 1, 0));
        if (isThere)
            (_next, _isSuspect) = (new Revision(_row.Main, _row.Sub + 1L), _rows.MayHideNext);
        return isThere;
    }

    /// <exception cref="Kv.Files.CorruptDataException">The row is not what was written.</exception>
    public readonly ValueSlice ReadValue()
    {
        View.Verify(_row, _rows.Value, IsDelete);
        return _rows.Value;
    }

    public readonly void Dispose() => Backend.Release(View);

    private bool MoveToKnown()
    {
        while (_rows.MoveNext())
        {
            // If the row is damaged, the index may not have it under this key.
            _ = KeyValueView.TryRead(View.Read(_rows.Value), out KeyValueView keyValue);
            Key = keyValue.Key;
            if (_rows.Revision >= _next && FindRow() is { } row)
            {
                _row = row;
                return true;
            }

            _isSuspect = true;
        }

        return false;
    }

    private readonly RowId? FindRow()
    {
        if (!_rows.Value.IsInPages)
            return new RowId(_rows.Revision.Main, (int)_rows.Revision.Sub, Checksum: 0);
        lock (_space.IndexLock)
            return _index.FindRow(Key, _rows.Revision);
    }

    private readonly void RequireNoneBefore(Revision found)
    {
        const long FirstChange = 2;
        if (!_isSuspect && _next.Sub > 0 && found.Sub == 0 && found.Main - 1 == _next.Main)
            return;
        var oldest = new Revision(Math.Max(_space.Compacted, FirstChange), 0);
        Revision from = _next > oldest ? _next : oldest;
        if (from < found && _space.Search(_index, from, found) is { } lost)
            throw View.Missing(lost.Revision);
    }
}
