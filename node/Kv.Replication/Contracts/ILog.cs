using Kv.Files.Log;

namespace Kv.Replication;

/// <summary>The replica's interface to the WAL. It persists batches in order and reports each with
/// <see cref="ReplicaEvent.Persisted"/>. Batches that are queued together share one fsync.</summary>
public interface ILog
{
    void Persist(RaftBatch batch);

    /// <summary>Runs a task on the WAL between two writes, such as recording a snapshot or purging segments.</summary>
    void Post(Action<LogWriter> task);
}
