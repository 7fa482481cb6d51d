using Kv.Files;

namespace Kv.Store;

/// <summary>Computes the <see cref="RowHash"/> of each compaction, without rereading the large rows that an earlier
/// compaction has read. It remembers their CRCs, four bytes each, and combines those into the hash.
/// <para>The checksums are matched to rows by position, without storing revisions: the rows that a compaction keeps are
/// the first rows of the next one, in the same order.</para></summary>
internal sealed class CompactionHasher
{
    /// <summary>Smaller rows are always read, because that takes no longer than combining their checksums.</summary>
    public const int RowBytesMin = 512;

    /// <summary>Each compaction rereads one in this many remembered rows, so that damage to any row eventually shows in
    /// the member's hash.</summary>
    public const int RereadPeriod = 16;

    private readonly List<uint> _checksums = [];
    private CrcChain? _chain;
    private long _rememberedUntil;
    private int _taken;
    private int _kept;
    private uint _round;

    public uint Value => _chain!.Value;

    public void Begin()
    {
        _chain = new CrcChain(new RowHash().Value);
        (_taken, _kept) = (0, 0);
        _round++;
    }

    /// <summary>Call it for every row up to the compaction's revision, in order.</summary>
    /// <param name="isHashed">Whether the row is part of the hash.</param>
    /// <param name="isKept">Whether the row stays in the file.</param>
    public void Add(Revision revision, bool isDelete, ReadOnlySpan<byte> value, bool isHashed, bool isKept)
    {
        Span<byte> key = stackalloc byte[Revision.DeletionBytes];
        key = key[..revision.Encode(key, isDelete)];
        if (value.Length < RowBytesMin)
        {
            if (isHashed)
                _chain!.Append(key, value);
            return;
        }

        // Damage can change the number of large rows. The hash then differs from the peers', as it should.
        int place = _taken++;
        bool isKnown = revision.Main <= _rememberedUntil && place < _checksums.Count && !IsDue(revision);
        if (!isHashed && !isKept)
            return;
        uint checksum = isKnown ? _checksums[place] : RowHash.ChecksumOf(key, value);
        if (isHashed)
            _chain!.Append(checksum, key.Length + value.Length);
        if (!isKept)
            return;
        if (_kept < _checksums.Count)
            _checksums[_kept] = checksum;
        else
            _checksums.Add(checksum);
        _kept++;
    }

    /// <summary>Ends a compaction. If <see cref="Add"/> was not called during it, the next compaction reads all rows.
    /// </summary>
    public void End(long revision)
    {
        _checksums.RemoveRange(_kept, _checksums.Count - _kept);
        if (_checksums.Capacity > 4L * _kept)
            _checksums.TrimExcess();
        _rememberedUntil = revision;
        _chain = null;
    }

    private bool IsDue(Revision revision) => (revision.Main + revision.Sub + _round) % RereadPeriod == 0;
}
