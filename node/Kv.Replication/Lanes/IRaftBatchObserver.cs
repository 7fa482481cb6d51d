namespace Kv.Replication;

/// <summary>Observes WAL writes. It runs on the WAL thread, so it must be fast and must not block.</summary>
public interface IRaftBatchObserver
{
    /// <summary>Called before the queued batches are written.</summary>
    void OnWriting(IReadOnlyList<RaftBatch> batch);

    /// <summary>Called after the batches are written and, if necessary, synced, but before they are returned to the
    /// replica.</summary>
    void OnWritten(IReadOnlyList<RaftBatch> batch);
}
