namespace Kv.Store.Leases;

/// <summary>A hash table from keys to their leases, whose entries also form one list per lease. The entries are in
/// small blocks. A dictionary would double one large array instead, which can exhaust a nearly full heap while an entry
/// is applied, and would keep that array after a revocation.
/// <para>Not thread-safe. The lease store's lock guards all changes, and reads outside the apply thread.</para>
/// </summary>
/// <param name="keysMax">The number of keys at which a lease counts as full.</param>
internal sealed class AttachedKeys(int keysMax)
{
    public const int None = -1;

    private const int BlockBits = 8;
    private const int BlockSize = 1 << BlockBits;
    private const int BucketsMin = 64;

    private readonly Stack<int> _blocksWithRoom = new();
    private Block[] _blocks = [];
    private int _blockCount;
    private int[] _buckets = NewBuckets(BucketsMin);

    public int Count { get; private set; }

    public int FullLeaseCount { get; private set; }

    /// <summary>Returns the number of the key's entry, or <see cref="None"/>.</summary>
    public int Find(ReadOnlySpan<byte> key, out int hash)
    {
        hash = KeyEquality.Instance.GetHashCode(key);
        int number = BucketOf(hash);
        while (number != None)
        {
            ref Entry entry = ref At(number);
            if (entry.Hash == hash && key.SequenceEqual(entry.Key))
                break;
            number = entry.NextInBucket;
        }

        return number;
    }

    public Lease LeaseAt(int number) => At(number).Lease;

    /// <summary>Returns an entry's key, and advances to the next entry of the same lease.</summary>
    public byte[] Next(ref int number)
    {
        ref Entry entry = ref At(number);
        number = entry.NextOfLease;
        return entry.Key;
    }

    /// <summary>Adds a key that <see cref="Find"/> did not find.</summary>
    public void Add(byte[] key, int hash, Lease lease)
    {
        if (++Count > _buckets.Length)
            Rehash(_buckets.Length * 2);
        int number = Allocate();
        At(number) = new Entry { Key = key, Hash = hash, NextInBucket = BucketOf(hash) };
        BucketOf(hash) = number;
        Link(number, lease);
    }

    public void Move(int number, Lease lease)
    {
        Unlink(number);
        Link(number, lease);
    }

    public void Remove(int number)
    {
        Unlink(number);
        ref int link = ref BucketOf(At(number).Hash);
        while (link != number)
            link = ref At(link).NextInBucket;
        link = At(number).NextInBucket;
        Free(number);
        if (--Count < _buckets.Length / 8 && _buckets.Length > BucketsMin)
            Rehash(_buckets.Length / 2);
    }

    private static int[] NewBuckets(int count)
    {
        int[] buckets = new int[count];
        Array.Fill(buckets, None);
        return buckets;
    }

    private ref Entry At(int number) => ref _blocks[number >> BlockBits].Entries![number & (BlockSize - 1)];

    private ref int BucketOf(int hash) => ref _buckets[hash & (_buckets.Length - 1)];

    private void Link(int number, Lease lease)
    {
        ref Entry entry = ref At(number);
        (entry.Lease, entry.PreviousOfLease, entry.NextOfLease) = (lease, None, lease.FirstKey);
        if (lease.FirstKey != None)
            At(lease.FirstKey).PreviousOfLease = number;
        lease.FirstKey = number;
        if (++lease.KeyCount == keysMax)
            FullLeaseCount++;
        lease.NewKeyCount = Math.Min(lease.NewKeyCount + 1, lease.KeyCount);

        (byte[]? low, byte[]? high) = lease.Bounds;
        ReadOnlySpan<byte> key = entry.Key;
        lease.Bounds = (
            low is null || key.SequenceCompareTo(low) < 0 ? entry.Key : low,
            high is null || key.SequenceCompareTo(high) > 0 ? entry.Key : high);
    }

    private void Unlink(int number)
    {
        ref Entry entry = ref At(number);
        Lease lease = entry.Lease;
        if (entry.PreviousOfLease == None)
            lease.FirstKey = entry.NextOfLease;
        else
            At(entry.PreviousOfLease).NextOfLease = entry.NextOfLease;
        if (entry.NextOfLease != None)
            At(entry.NextOfLease).PreviousOfLease = entry.PreviousOfLease;
        if (lease.KeyCount-- == keysMax)
            FullLeaseCount--;
        if (lease.KeyCount == 0)
            lease.Bounds = default;
    }

    private void Rehash(int bucketCount)
    {
        int[] old = _buckets;
        _buckets = NewBuckets(bucketCount);
        foreach (int first in old)
        {
            for (int number = first; number != None;)
            {
                ref Entry entry = ref At(number);
                int next = entry.NextInBucket;
                entry.NextInBucket = BucketOf(entry.Hash);
                BucketOf(entry.Hash) = number;
                number = next;
            }
        }
    }

    private int Allocate()
    {
        if (_blocksWithRoom.Count == 0)
        {
            if (_blockCount == _blocks.Length)
                Array.Resize(ref _blocks, (_blockCount * 2) + 1);
            _blocksWithRoom.Push(_blockCount++);
        }

        int blockNumber = _blocksWithRoom.Peek();
        ref Block block = ref _blocks[blockNumber];
        if (block.Entries is null)
        {
            block.Entries = new Entry[BlockSize];
            block.FirstFree = blockNumber << BlockBits;
            for (int index = 0; index < BlockSize; index++)
                block.Entries[index].NextInBucket = block.FirstFree + index + 1;
        }

        int number = block.FirstFree;
        block.FirstFree = At(number).NextInBucket;
        if (++block.Count == BlockSize)
            _blocksWithRoom.Pop();
        return number;
    }

    // A free entry links to the next free one of its block. An empty block is released, unless the next allocation
    // would use it.
    private void Free(int number)
    {
        int blockNumber = number >> BlockBits;
        ref Block block = ref _blocks[blockNumber];
        At(number) = new Entry { NextInBucket = block.FirstFree };
        block.FirstFree = number;
        if (block.Count-- == BlockSize)
        {
            if (_blocksWithRoom.TryPeek(out int former) && _blocks[former].Count == 0)
                _blocks[former].Entries = null;
            _blocksWithRoom.Push(blockNumber);
        }
        else if (block.Count == 0 && blockNumber != _blocksWithRoom.Peek())
        {
            block.Entries = null;
        }
    }

    private struct Block
    {
        public Entry[]? Entries;
        public int FirstFree;
        public int Count;
    }

    private struct Entry
    {
        public byte[] Key;
        public Lease Lease;
        public int Hash;
        public int NextInBucket;
        public int PreviousOfLease;
        public int NextOfLease;
    }
}
