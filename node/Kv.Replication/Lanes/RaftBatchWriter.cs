using Kv.Files.Log;
using Kv.Raft;

namespace Kv.Replication;

/// <summary>Writes a batch to the WAL in the required order: the snapshot, the entries, then the hard state. The caller
/// syncs.</summary>
public sealed class RaftBatchWriter(LogWriter log, SnapshotFiles snapshots)
{
    public LogWriter Log => log;

    public void Append(RaftBatch batch)
    {
        if (batch.Rewrite is { } rewrite)
            rewrite.Finish(TryRewrite(rewrite));
        Output output = batch.Output;
        if (output.Snapshot is { } snapshot)
            snapshots.RecordReceived(log, snapshot);
        foreach (Entry entry in output.Entries)
            log.AppendEntry((int)entry.Type, entry.Term, entry.Index, entry.Data.Span);
        if (batch.HardState is { } state)
            log.AppendState(new LogState(state.Term, state.Vote.Value, state.Commit));
    }

    // The member may not start again from its old WAL, so it keeps running whenever that is safe.
    private string? TryRewrite(LogRewrite rewrite)
    {
        try
        {
            snapshots.Rewrite(log, rewrite.Snapshot, rewrite.Members, rewrite.Entries);
            return null;
        }
        catch (IOException fault) when (log.IsUsable)
        {
            return fault.Message;
        }
    }
}
