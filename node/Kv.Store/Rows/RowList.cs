using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>The rows of the "key" bucket in one commit, without their contents. etcd's hash is a CRC over rows in
/// revision order, and CRCs can be joined. So this list gives that hash without reading the file.
/// <para>It is immutable, and shares its unchanged blocks with the lists of other commits.</para></summary>
internal sealed class RowList
{
    // A change packs a whole block again, which favors small blocks. But each block also takes about 120 bytes of the
    // heap, and a hash visits each one.
    private const int BlockRowsMax = 256;

    private readonly ImmutableList<RowBlock> _blocks;

    private RowList(ImmutableList<RowBlock> blocks) => _blocks = blocks;

    public static RowList Empty { get; } = new([]);

    /// <summary>The revision of the last row; 0.0 if there is none.</summary>
    public Revision Last => _blocks.IsEmpty ? default : _blocks[^1].Last;

    public int BlockCount => _blocks.Count;

    public IEnumerable<RowSummary> Read() => _blocks.SelectMany(static block => block.Read());

    /// <param name="rows">In revision order, and after all rows of this list.</param>
    public RowList Append(IEnumerable<RowSummary> rows)
    {
        var editor = new Editor(this);
        foreach (RowSummary row in rows)
            editor.Append(row);
        return editor.ToList();
    }

    /// <summary>Continues a CRC with the rows up to a revision.</summary>
    /// <param name="skipped">Rows to leave out, in revision order.</param>
    public uint AppendTo(uint crc, long upTo, IEnumerable<RowSummary> skipped)
    {
        using IEnumerator<RowSummary> skip = skipped.GetEnumerator();
        bool hasSkip = skip.MoveNext();
        foreach (RowBlock block in _blocks)
        {
            bool skipsHere = hasSkip && skip.Current.Revision <= block.Last;
            if (!skipsHere && block.Last.Main <= upTo)
            {
                crc = block.AppendTo(crc);
                continue;
            }

            foreach (RowSummary row in block.Read())
            {
                if (row.Id.Main > upTo)
                    return crc;
                while (hasSkip && skip.Current.Revision < row.Revision)
                    hasSkip = skip.MoveNext();
                if (!hasSkip || skip.Current.Revision != row.Revision)
                    crc = row.AppendTo(crc);
            }
        }

        return crc;
    }

    /// <summary>Makes the list of the next commit. Remove rows before appending any.</summary>
    internal sealed class Editor(RowList before)
    {
        private readonly ImmutableList<RowBlock>.Builder _blocks = before._blocks.ToBuilder();

        // The rows of the block that is being made.
        private readonly List<RowSummary> _rows = [];

        /// <param name="removed">Rows of this list, in revision order.</param>
        public void Remove(IReadOnlyList<RowSummary> removed)
        {
            Invariant.Require(_rows.Count == 0);
            for (int next = 0; next < removed.Count;)
            {
                int place = PlaceOf(removed[next].Revision);
                int first = next;
                foreach (RowSummary row in Take(place))
                {
                    if (next < removed.Count && removed[next].Revision == row.Revision)
                        next++;
                    else
                        _rows.Add(row);
                }

                Invariant.Require(next > first);
                InsertJoined(place);
            }
        }

        public void Append(RowSummary row)
        {
            _rows.Add(row);
            if (_rows.Count == BlockRowsMax)
                InsertJoined(_blocks.Count);
        }

        public RowList ToList()
        {
            InsertJoined(_blocks.Count);
            return new RowList(_blocks.ToImmutable());
        }

        // Joining neighbors keeps the blocks of an old store from shrinking to a few rows each.
        private void InsertJoined(int place)
        {
            if (_rows.Count == 0)
                return;
            if (HasRoomFor(place))
                _rows.AddRange(Take(place));
            if (HasRoomFor(place - 1))
            {
                place--;
                _rows.InsertRange(0, [.. Take(place)]);
            }

            _blocks.Insert(place, new RowBlock(CollectionsMarshal.AsSpan(_rows)));
            _rows.Clear();
        }

        private bool HasRoomFor(int place) =>
            place >= 0 && place < _blocks.Count && _blocks[place].Count + _rows.Count <= BlockRowsMax;

        private IEnumerable<RowSummary> Take(int place)
        {
            RowBlock block = _blocks[place];
            _blocks.RemoveAt(place);
            return block.Read();
        }

        private int PlaceOf(Revision revision)
        {
            (int low, int high) = (0, _blocks.Count - 1);
            while (low < high)
            {
                int middle = (low + high) >>> 1;
                if (_blocks[middle].Last < revision)
                    low = middle + 1;
                else
                    high = middle;
            }

            return low;
        }
    }
}
