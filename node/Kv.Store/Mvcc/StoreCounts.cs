namespace Kv.Store;

/// <summary>Operation counters since startup, with etcd's definitions. An operation counts even if it finds no key. A
/// request with more than one operation counts as a transaction, including a put that reads the previous value. Only
/// the apply thread writes, so no interlocked operations are needed; any thread may read.</summary>
public sealed class StoreCounts
{
    private long _puts;
    private long _putBytes;
    private long _deletes;
    private long _ranges;
    private long _transactions;

    public long Puts => Volatile.Read(ref _puts);

    /// <summary>The total size of the keys and values that were put.</summary>
    public long PutBytes => Volatile.Read(ref _putBytes);

    public long Deletes => Volatile.Read(ref _deletes);

    /// <summary>The number of reads within write requests. Read-only requests are counted by their callers.</summary>
    public long Ranges => Volatile.Read(ref _ranges);

    /// <summary>The number of write transactions.</summary>
    public long Transactions => Volatile.Read(ref _transactions);

    internal void Add(in OperationTally tally)
    {
        Volatile.Write(ref _puts, _puts + tally.Puts);
        Volatile.Write(ref _putBytes, _putBytes + tally.PutBytes);
        Volatile.Write(ref _deletes, _deletes + tally.Deletes);
        Volatile.Write(ref _ranges, _ranges + tally.Ranges);
        if (tally.IsTransaction)
            Volatile.Write(ref _transactions, _transactions + 1);
    }
}

/// <summary>The operation counts of one request or one phase of a transaction.</summary>
internal struct OperationTally
{
    public int Puts;
    public long PutBytes;
    public int Deletes;
    public int Ranges;

    public readonly bool IsTransaction => Puts + Deletes + Ranges > 1;
}
