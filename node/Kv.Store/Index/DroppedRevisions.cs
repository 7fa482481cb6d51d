namespace Kv.Store;

/// <summary>The revisions that a compaction dropped from the index, in a fixed size. Most transactions change one key,
/// so the first row of each recent revision has a bit of its own. All other rows share a Bloom filter with one hash,
/// whose positives need a lookup in the index.</summary>
internal sealed class DroppedRevisions
{
    private const int Bits = 1 << 22;
    private const int BitsPerWord = 64;

    // Spreads the rows of one transaction. Those of consecutive transactions get consecutive bits.
    private const long SubFactor = 0x9E3779B1;

    // The exact bits, and then those of the filter.
    private ulong[] _words = [];
    private long _upTo;

    public long Count { get; private set; }

    /// <summary>The sum of the rows' checksums.</summary>
    public uint Sum { get; private set; }

    public void Add(RowId row)
    {
        (Count, Sum) = (Count + 1, unchecked(Sum + row.Checksum));
        if (_words.Length == 0)
            _words = new ulong[2 * Bits / BitsPerWord];
        int bit = BitOf(row.Main, row.Sub);
        _words[bit / BitsPerWord] |= 1UL << bit;
    }

    /// <summary>Returns null if only the index can tell.</summary>
    public bool? Contains(Revision revision)
    {
        int bit = BitOf(revision.Main, revision.Sub);
        if (_words.Length == 0 || (_words[bit / BitsPerWord] & (1UL << bit)) == 0)
            return false;
        return bit < Bits ? true : null;
    }

    /// <summary>Empties the set for a compaction at this revision.</summary>
    public void Begin(long upTo)
    {
        Array.Clear(_words);
        (Count, Sum, _upTo) = (0, 0, upTo);
    }

    private int BitOf(long main, long sub) => sub == 0 && _upTo - main is >= 0 and < Bits
        ? (int)(_upTo - main)
        : Bits + (int)(unchecked(main + (sub * SubFactor)) & (Bits - 1));
}
