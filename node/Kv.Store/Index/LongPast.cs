namespace Kv.Store;

/// <summary>The old revisions of a key that has too many for one <see cref="ShortPast"/>, such as a counter. They are
/// stored in pieces, oldest first. A write touches only the last piece and a compaction only the first one, so their
/// cost does not depend on the length of the history. All pieces between those two are full.</summary>
internal sealed class LongPast : PastRevisions
{
    private readonly List<ShortPast> _pieces;

    public LongPast(ShortPast firstPiece)
    {
        _pieces = [firstPiece];
        Count = firstPiece.Count;
        ValueBytes = firstPiece.ValueBytes;
    }

    public override ref readonly PastEntry this[int index] => ref PieceOf(index, out int offset)[offset];

    public override void Append(in KeySlot slot)
    {
        PieceWithRoom().Append(slot);
        CountIn(slot);
    }

    public override void AddUnsorted(in KeySlot slot)
    {
        PieceWithRoom().AddUnsorted(slot);
        CountIn(slot);
    }

    public override void Sort()
    {
        foreach (ShortPast piece in _pieces)
            piece.Sort();
        if (!ArePiecesInOrder())
            MergePieces();
    }

    public override int DropOldest(int countMax, List<RowSummary>? dropped)
    {
        ShortPast oldest = _pieces[0];
        Count -= oldest.Count;
        ValueBytes -= oldest.ValueBytes;
        int touched = oldest.DropOldest(countMax, dropped);
        Count += oldest.Count;
        ValueBytes += oldest.ValueBytes;
        if (oldest.Count == 0)
            _pieces.RemoveAt(0);
        return touched;
    }

    public override KeyState StateOf(int index) => PieceOf(index, out int offset).StateOf(offset);

    private void CountIn(in KeySlot added)
    {
        Count++;
        ValueBytes += PastEntry.Of(added).ValueBytes;
    }

    private ShortPast PieceOf(int index, out int offset)
    {
        int afterFirstPiece = index - _pieces[0].Count;
        if (afterFirstPiece < 0)
        {
            offset = index;
            return _pieces[0];
        }

        offset = afterFirstPiece % ShortPast.CountMax;
        return _pieces[1 + (afterFirstPiece / ShortPast.CountMax)];
    }

    private ShortPast PieceWithRoom()
    {
        if (_pieces.Count == 0 || _pieces[^1].IsFull)
            _pieces.Add(new ShortPast());
        return _pieces[^1];
    }

    private bool ArePiecesInOrder()
    {
        for (int number = 1; number < _pieces.Count; number++)
        {
            ShortPast earlier = _pieces[number - 1];
            if (earlier[earlier.Count - 1].Row.Revision > _pieces[number][0].Row.Revision)
                return false;
        }

        return true;
    }

    // Merges the sorted pieces into new ones. Each old piece becomes garbage as soon as it has been read, because a
    // member that starts with a nearly full heap has no room for a second copy of a long history.
    private void MergePieces()
    {
        var unread = new PriorityQueue<(ShortPast Piece, int Offset), Revision>(_pieces.Count);
        foreach (ShortPast piece in _pieces)
            unread.Enqueue((piece, 0), piece[0].Row.Revision);
        _pieces.Clear();

        // Only the oldest revision has a stored create revision and version. Those of the others follow from it.
        KeyState oldest = unread.Peek().Piece.StateOf(0);
        (long created, long version) = (oldest.Created, oldest.Version);
        bool followsDeletion = false;
        while (unread.TryDequeue(out (ShortPast Piece, int Offset) next, out _))
        {
            PastEntry entry = next.Piece[next.Offset];
            if (followsDeletion)
                (created, version) = (entry.Main, 1);
            PieceWithRoom().Append(entry, created, version);
            version++;
            followsDeletion = entry.IsDelete;

            int following = next.Offset + 1;
            if (following < next.Piece.Count)
                unread.Enqueue((next.Piece, following), next.Piece[following].Row.Revision);
        }
    }
}
