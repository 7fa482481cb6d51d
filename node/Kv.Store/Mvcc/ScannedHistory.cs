using System.Buffers.Binary;
using System.Collections;
using Kv.Files;
using Kv.Files.Scan;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Computes the same hash as <see cref="StoreHash"/>, from the digests of a <see cref="PageScan"/> instead of
/// the rows and an index. This works because CRCs can be combined without the data.
/// <code>
/// digest of a row          | CRC of key and value, 4 | hash of the user's key, 8 | length, varint |
/// digest of a meta value   | the revision, index or term, 8 |
/// </code>
/// A collision of two key hashes can only make a good snapshot fail its check.</summary>
public sealed class ScannedHistory
{
    private const int KeyHashOffset = 4;
    private const int LengthOffset = 12;

    private readonly ScannedTree _tree;
    private readonly long _finished;
    private readonly long _compacted;
    private readonly BitArray _replaced;
    private readonly ScannedKeys? _keys;
    private long _last;
    private int _rows;
    private int _oldRows; // at or before the compacted revision
    private int _recentRows; // after the last finished compaction

    /// <param name="keysMax">About how many keys are held in memory at a time.</param>
    /// <exception cref="CorruptDataException">A row or a compaction revision is invalid.</exception>
    public ScannedHistory(ScannedTree tree, int keysMax = 500_000)
    {
        _tree = tree;
        _finished = ReadRevision(MetaKeys.FinishedCompaction.ToArray());
        _compacted = Math.Max(_finished, ReadRevision(MetaKeys.ScheduledCompaction.ToArray()));
        Count();
        _replaced = new BitArray(_rows);
        if (_oldRows == 0 || _recentRows == 0)
            return; // No row can hide one that was compacted.
        var keys = new ScannedKeys(tree.Log, (_recentRows / keysMax) + 1);
        Visit((number, _, _, digest) => keys.Add(number, KeyOf(digest)));
        _keys = keys;
    }

    private delegate void RowVisitor(int number, Revision revision, bool isDelete, ReadOnlySpan<byte> digest);

    /// <summary>The <see cref="ValueDigest"/> for the scan. An invalid value gets an empty digest.</summary>
    public static int Digest(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, Span<byte> digest)
    {
        if (key.SequenceEqual(MetaKeys.FinishedCompaction) || key.SequenceEqual(MetaKeys.ScheduledCompaction))
        {
            bool isValid = Revision.TryDecode(value, out Revision compacted, out _);
            BinaryPrimitives.WriteInt64LittleEndian(digest, compacted.Main);
            return isValid ? sizeof(long) : 0;
        }

        if (key.SequenceEqual(MetaKeys.ConsistentIndex) || key.SequenceEqual(MetaKeys.Term))
            return value.Length == sizeof(ulong) && value.TryCopyTo(digest) ? sizeof(ulong) : 0;
        if (!Revision.TryDecode(key, out _, out _) || !KeyValueView.TryRead(value, out KeyValueView row))
            return 0;
        var second = default(HashCode);
        second.AddBytes(row.Key);
        BinaryPrimitives.WriteUInt32LittleEndian(digest, RowHash.ChecksumOf(key, value));
        BinaryPrimitives.WriteUInt32LittleEndian(digest[KeyHashOffset..], Crc32C.Compute(row.Key));
        BinaryPrimitives.WriteInt32LittleEndian(digest[(KeyHashOffset + sizeof(uint))..], second.ToHashCode());
        return LengthOffset + Varint.Write(digest[LengthOffset..], (ulong)(key.Length + value.Length));
    }

    /// <param name="revision">0 for the latest. A later revision than that counts as the latest.</param>
    public KeyValueHash HashAt(long revision)
    {
        long current = Math.Max(Math.Max(_last, 1), _compacted);
        long at = revision > 0 ? Math.Min(revision, current) : current;
        (uint hash, bool hasKeys) = Hash(at, shownAt: at);
        if (!hasKeys && _oldRows > 0)
            hash = Hash(at, shownAt: _compacted).Hash;
        return new KeyValueHash(hash, _compacted, at);
    }

    /// <summary>The index and term of the last applied entry; 0 for a value that is missing or invalid.</summary>
    public static (ulong Index, ulong Term) ReadLastEntry(ScannedTree tree)
    {
        (ulong index, ulong term) = (0, 0);
        tree.Visit(StoreBuckets.Name(StoreBucket.Meta), (key, digest) =>
        {
            _ = BinaryPrimitives.TryReadUInt64BigEndian(digest, out ulong number);
            index = key.SequenceEqual(MetaKeys.ConsistentIndex) ? number : index;
            term = key.SequenceEqual(MetaKeys.Term) ? number : term;
        });
        return (index, term);
    }

    private void Count() => Visit((_, revision, _, _) =>
    {
        _last = revision.Main;
        _rows++;
        _oldRows += revision.Main <= _compacted ? 1 : 0;
        _recentRows += revision.Main > _finished ? 1 : 0;
    });

    private (uint Hash, bool HasKeys) Hash(long at, long shownAt)
    {
        // A finished compaction leaves one row per key, so only later rows can replace another.
        _keys?.MarkReplaced(_replaced, _rows - _recentRows, CountUntil(shownAt));
        uint joined = RowHash.OfNoRows;
        bool hasKeys = false;
        Visit((number, revision, isDelete, digest) =>
        {
            if (revision.Main > at)
                return;
            bool isShown = !isDelete && !_replaced[number];
            hasKeys |= isShown;
            if (!isShown && revision.Main <= _compacted)
                return;
            Varint.Read(digest[LengthOffset..], out ulong length);
            joined = Crc32C.Join(joined, BinaryPrimitives.ReadUInt32LittleEndian(digest), (long)length);
        });
        return (joined, hasKeys);
    }

    private int CountUntil(long until)
    {
        if (until >= _last)
            return _rows;
        int count = 0;
        Visit((_, revision, _, _) => count += revision.Main <= until ? 1 : 0);
        return count;
    }

    private static ulong KeyOf(ReadOnlySpan<byte> digest) =>
        BinaryPrimitives.ReadUInt64LittleEndian(digest[KeyHashOffset..]);

    private void Visit(RowVisitor visitor)
    {
        int number = 0;
        Revision? before = null;
        _tree.Visit(StoreBuckets.Name(StoreBucket.Key), (key, digest) =>
        {
            if (!Revision.TryDecode(key, out Revision revision, out bool isDelete) || digest.IsEmpty
                || revision <= before || revision.Sub > int.MaxValue)
            {
                CorruptDataException.Throw(
                    DamagedPart.Other, $"bucket key, row {Convert.ToHexString(key)}", "the row is invalid");
            }

            before = revision;
            visitor(number++, revision, isDelete, digest);
        });
    }

    private long ReadRevision(byte[] name)
    {
        long revision = -1;
        _tree.Visit(StoreBuckets.Name(StoreBucket.Meta), (key, digest) =>
        {
            if (key.SequenceEqual(name) && !BinaryPrimitives.TryReadInt64LittleEndian(digest, out revision))
                CorruptDataException.Throw(DamagedPart.Other, "bucket meta", "a compaction revision is invalid");
        });
        return revision;
    }
}
