namespace Kv.Store;

/// <summary>A Bloom filter, with one hash, of the revisions that a compaction dropped from the index. Most rows are not
/// in it, and so need no index lookup. Its size is fixed: a large compaction only causes more false positives, and so
/// more lookups.</summary>
internal sealed class DroppedRevisions
{
    private const int Bits = 1 << 22;
    private const int BitsPerWord = 64;

    // Spreads the rows of one transaction. Those of consecutive transactions get consecutive bits.
    private const long SubFactor = 0x9E3779B1;

    private ulong[] _words = [];

    public long Count { get; private set; }

    /// <summary>The sum of the rows' checksums.</summary>
    public uint Sum { get; private set; }

    public void Add(RowId row)
    {
        (Count, Sum) = (Count + 1, unchecked(Sum + row.Checksum));
        if (_words.Length == 0)
            _words = new ulong[Bits / BitsPerWord];
        int bit = BitOf(row.Main, row.Sub);
        _words[bit / BitsPerWord] |= 1UL << bit;
    }

    public bool MayContain(Revision revision)
    {
        int bit = BitOf(revision.Main, revision.Sub);
        return _words.Length > 0 && (_words[bit / BitsPerWord] & (1UL << bit)) != 0;
    }

    public void Clear()
    {
        Array.Clear(_words);
        (Count, Sum) = (0, 0);
    }

    private static int BitOf(long main, long sub) => (int)(unchecked(main + (sub * SubFactor)) & (Bits - 1));
}
