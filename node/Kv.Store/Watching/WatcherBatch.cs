namespace Kv.Store.Watching;

/// <summary>Events of one watcher that its consumer has not taken yet. Guarded by the <see cref="Outbox"/> of the
/// stream.</summary>
internal sealed class WatcherBatch
{
    public EventList Events { get; } = new();

    /// <summary>With this batch, the watcher has all its events up to and including this revision.</summary>
    public long Through { get; set; }

    /// <summary>Whether this batch is in the outbox's queue.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The outbox's total notice count when this batch was queued.</summary>
    public long NoticesBefore { get; set; }
}
