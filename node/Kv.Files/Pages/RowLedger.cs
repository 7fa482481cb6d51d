namespace Kv.Files.Pages;

/// <summary>What a write transaction changes in the file's <see cref="RowChecksum"/>. That checksum is the sum of one
/// hash for each row. The code calls such a hash a term of the sum, which has nothing to do with a Raft term.</summary>
internal sealed class RowLedger
{
    /// <summary>Null if it is not known.</summary>
    public uint? Change { get; private set; } = 0;

    /// <summary>The hash of the row that was put last.</summary>
    public uint LastAdded { get; private set; }

    /// <summary>The sum of the hashes of the rows that were deleted or replaced, as they were found.</summary>
    public uint Removed { get; private set; }

    public bool IsCorrected { get; private set; }

    public void Correct(uint difference)
    {
        Change = unchecked(Change + difference);
        IsCorrected |= difference != 0;
    }

    public Account Open(ReadOnlySpan<byte> bucket) => new(this, RowChecksum.SeedOf(bucket), bucket.IsEmpty);

    /// <summary>The changes of one bucket.</summary>
    internal sealed class Account(RowLedger ledger, uint seed, bool isRoot)
    {
        /// <summary>Null for a bucket inside a top-level bucket. etcd has none, and their rows are not summed.
        /// </summary>
        public Account? OpenNested(ReadOnlySpan<byte> name) => isRoot ? ledger.Open(name) : null;

        public void OnAdded(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBucket)
        {
            ledger.LastAdded = RowChecksum.TermOf(seed, key, value, isBucket);
            ledger.Change = unchecked(ledger.Change + ledger.LastAdded);
        }

        public void OnRemoved(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBucket)
        {
            uint term = RowChecksum.TermOf(seed, key, value, isBucket);
            ledger.Removed = unchecked(ledger.Removed + term);
            ledger.Change = unchecked(ledger.Change - term);

            // Only tools delete a bucket. The next open computes the checksum again.
            if (isBucket && isRoot)
                ledger.Change = null;
        }
    }
}
