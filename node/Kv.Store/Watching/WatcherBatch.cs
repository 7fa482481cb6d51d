namespace Kv.Store.Watching;

/// <summary>Events of one watcher that its consumer has not taken yet. Guarded by the <see cref="Outbox"/> of the
/// stream.</summary>
internal sealed class WatcherBatch
{
    public EventList Events { get; } = new();

    /// <summary>The store's revision when the last of the events was added.</summary>
    public long HeaderRevision { get; set; }

    /// <summary>Whether this batch is in the outbox's queue.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The outbox's total notice count when this batch was queued.</summary>
    public long NoticesBefore { get; set; }
}
