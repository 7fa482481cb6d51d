using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>A bucket in a write transaction. Changes are visible immediately in this transaction, and to readers that
/// start after the commit. Returned spans are valid until the next change.</summary>
public sealed class WriteBucket
{
    private readonly WriteTransaction _transaction;
    private readonly Dictionary<byte[], WriteBucket> _open = [with(KeyComparer.Instance)];
    private readonly WriteTree _tree;
    private readonly RowLedger.Account? _account;
    private ulong _sequence;
    private bool _hasNewSequence;
    private bool _isDropped;

    internal WriteBucket(WriteTransaction transaction, BucketHeader header, RowLedger.Account? account)
    {
        _transaction = transaction;
        _account = account;
        _tree = new WriteTree(transaction, header);
        _sequence = header.Sequence;
    }

    /// <summary>How full to make pages when a node is split. Use a high value for append-only keys; 0.5 leaves room for
    /// later inserts.</summary>
    public double FillPercent { get; set; } = 0.5;

    /// <summary>bbolt's per-bucket sequence number, for use by the application. The root's is not stored,
    /// because <see cref="RowChecksum"/> has its place.</summary>
    public ulong Sequence
    {
        get => _sequence;
        set
        {
            RequireOpen();
            _sequence = value;
            _hasNewSequence = true;
        }
    }

    /// <summary>Gets the value of <paramref name="key"/>. Returns false if the key is missing or names a bucket.
    /// </summary>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        RequireOpen();
        return _tree.TryFind(key, out value, out bool isBucket) && !isBucket;
    }

    /// <summary>Stores copies of a key (1 to 32,768 bytes) and a value (at most 1 GiB). The key must not name a bucket.
    /// </summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        RequireOpen();
        Invariant.Require(key.Length is > 0 and <= KeyBytesMax);
        Invariant.Require(value.Length <= 1 << 30);
        _tree.Set(key, value, isBucket: false, _account);
    }

    /// <summary>Returns false if the key is missing or names a bucket.</summary>
    public bool Delete(ReadOnlySpan<byte> key)
    {
        RequireOpen();
        return _tree.Remove(key, isBucket: false, _account);
    }

    public bool TryOpenBucket(ReadOnlySpan<byte> name, [NotNullWhen(true)] out WriteBucket? bucket)
    {
        RequireOpen();
        if (_open.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out bucket))
            return true;
        if (!_tree.TryFind(name, out var value, out bool isBucket) || !isBucket)
            return false;

        var header = BucketHeader.Parse(_transaction.State, _tree.RootPage, value);
        bucket = new WriteBucket(_transaction, header, _account?.OpenNested(name));
        _open.Add(name.ToArray(), bucket);
        return true;
    }

    /// <summary>Opens or creates a nested bucket. The name must not be in use as an ordinary key.</summary>
    public WriteBucket CreateBucketIfMissing(ReadOnlySpan<byte> name)
    {
        if (TryOpenBucket(name, out var bucket))
            return bucket;

        Invariant.Require(name.Length is > 0 and <= KeyBytesMax);
        Span<byte> empty = stackalloc byte[BucketHeaderBytes + HeaderBytes];
        empty.Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(empty[(BucketHeaderBytes + FlagsOffset)..], LeafFlag);
        _tree.Set(name, empty, isBucket: true, _account);

        bool isThere = TryOpenBucket(name, out bucket);
        Invariant.Require(isThere);
        return bucket!;
    }

    /// <summary>Deletes a nested bucket and its contents. Returns false if it does not exist.</summary>
    public bool DeleteBucket(ReadOnlySpan<byte> name)
    {
        if (!TryOpenBucket(name, out var bucket))
            return false;

        bucket.Drop();
        _open.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(name);
        bool wasThere = _tree.Remove(name, isBucket: true, _account);
        Invariant.Require(wasThere);
        return true;
    }

    /// <summary>Writes the changes in this bucket and its nested buckets to pages, and returns the root page. The
    /// bucket cannot be used afterwards.</summary>
    internal PageId Spill()
    {
        SpillBuckets();
        if (!_tree.HasChanged)
            return _tree.RootPage;

        _tree.Rebalance();
        return _tree.Spill(FillPercent);
    }

    internal WriteTree Tree => _tree;

    private void SpillBuckets()
    {
        foreach ((byte[] name, var bucket) in _open)
        {
            bucket.SpillBuckets();
            if (bucket._tree.HasChanged || bucket._hasNewSequence)
                _tree.Set(name, bucket.SpillToValue(), isBucket: true, account: null);
        }
    }

    private byte[] SpillToValue()
    {
        if (_tree.HasChanged || _tree.IsInline)
            _tree.Rebalance();

        byte[] value;
        if (_tree.HasChanged && CanBeInline(_tree.Root()))
        {
            var leaf = _tree.Root();
            value = new byte[BucketHeaderBytes + leaf.Bytes];
            leaf.Save(value.AsSpan(BucketHeaderBytes), 0, leaf.Count, new PageId(0), overflow: 0);
            _transaction.Free(leaf);
        }
        else
        {
            var root = _tree.HasChanged ? _tree.Spill(FillPercent) : _tree.RootPage;
            value = new byte[BucketHeaderBytes];
            BinaryPrimitives.WriteUInt64LittleEndian(value, root.Value);
        }

        BinaryPrimitives.WriteUInt64LittleEndian(value.AsSpan(BucketSequenceOffset), _sequence);
        return value;
    }

    /// <summary>A bucket that is one small leaf without nested buckets is stored inline in its parent.</summary>
    private bool CanBeInline(Node root)
    {
        if (!root.IsLeaf || root.Bytes > _transaction.PageSize / 4)
            return false;
        foreach (ref readonly var item in root.Items)
        {
            if (item.IsBucket)
                return false;
        }

        return true;
    }

    private void Drop()
    {
        _tree.Free((name, _) =>
        {
            bool isThere = TryOpenBucket(name, out var bucket);
            Invariant.Require(isThere);
            bucket!.Drop();
        });
        _isDropped = true;
    }

    private void RequireOpen() => Invariant.Require(!_isDropped && !_transaction.IsEnded);
}
