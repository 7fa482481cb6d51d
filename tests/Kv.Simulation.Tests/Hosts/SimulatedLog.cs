using Kv.Files.Log;
using Kv.Replication;
using Kv.Simulation.Tests.World;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Simulates <see cref="LogLane"/>. It writes a batch, then syncs and reports it after a delay. A crash in
/// between leaves the batch written but unsynced.</summary>
internal sealed class SimulatedLog(
    MemberProcess process, RaftBatchWriter writer, Inbox inbox, SimulatedDevice device) : ILog
{
    private const double EarlyWriteChance = 0.5;

    private List<RaftBatch> _waiting = [];
    private List<RaftBatch> _batch = [];
    private List<Action<LogWriter>> _waitingTasks = [];
    private List<Action<LogWriter>> _tasks = [];
    private bool _isBusy;

    public void Persist(RaftBatch batch)
    {
        _waiting.Add(batch);
        Wake();
    }

    public void Post(Action<LogWriter> task)
    {
        _waitingTasks.Add(task);
        Wake();
    }

    private void Wake()
    {
        if (_isBusy)
            return;
        _isBusy = true;
        process.After(process.Step(), Begin);
    }

    private void Begin()
    {
        (_batch, _waiting) = (_waiting, _batch);
        (_tasks, _waitingTasks) = (_waitingTasks, _tasks);
        bool mustSync = _tasks.Count > 0;
        foreach (RaftBatch batch in _batch)
        {
            writer.Append(batch);
            mustSync |= batch.Output.MustSync;
        }

        // Large writes reach the file before the sync. Sometimes make small writes do so too.
        if (process.HasChance(EarlyWriteChance))
            writer.Log.Flush();
        if (mustSync)
            device.Sync(Finish);
        else
            process.After(process.Step(), Finish);
    }

    private void Finish()
    {
        bool mustSync = false;
        foreach (RaftBatch batch in _batch)
            mustSync |= batch.Output.MustSync;
        if (mustSync)
            writer.Log.Sync();
        foreach (RaftBatch batch in _batch)
            inbox.Post(ReplicaEvent.Persisted(batch));
        foreach (Action<LogWriter> task in _tasks)
            task(writer.Log);

        bool hasSnapshot = _tasks.Count > 0 || _batch.Exists(static batch => batch.Output.Snapshot is not null);
        process.OnSynced(_batch.Count, hasSnapshot);
        _batch.Clear();
        _tasks.Clear();
        _isBusy = false;
        if (_waiting.Count > 0 || _waitingTasks.Count > 0)
            Wake();
    }
}
