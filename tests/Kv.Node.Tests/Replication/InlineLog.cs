using Kv.Files.Log;
using Kv.Replication;

namespace Kv.Node.Tests.Replication;

/// <summary>A log lane that writes and syncs each turn at once.</summary>
internal sealed class InlineLog(RaftBatchWriter writer, Inbox inbox) : ILog
{
    /// <summary>Called before anything is written.</summary>
    public Action Writing { get; set; } = () => { };

    public void Persist(RaftBatch batch)
    {
        Writing();
        writer.Append(batch);
        writer.Log.Sync();
        inbox.Post(ReplicaEvent.Persisted(batch));
    }

    public void Post(Action<LogWriter> task) => task(writer.Log);
}
