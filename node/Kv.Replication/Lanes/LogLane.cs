using System.Diagnostics.CodeAnalysis;
using Kv.Files.Log;

namespace Kv.Replication;

/// <summary>The thread that owns the WAL. Everything queued during one fsync is written with the next, so batches grow
/// with load and there is no timer to tune. A failed write or fsync ends the process, because a retried fsync does not
/// guarantee durability.</summary>
public sealed class LogLane : ILog, IDisposable
{
    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly RaftBatchWriter _writer;
    private readonly Inbox _inbox;
    private readonly Action<string, Exception> _onFault;
    private readonly IRaftBatchObserver? _observer;
    private readonly Thread _thread;
    private List<RaftBatch> _waiting = [];
    private List<Action<LogWriter>> _tasks = [];
    private bool _isSleeping;
    private bool _isStopping;

    public LogLane(
        RaftBatchWriter writer, Inbox inbox, Action<string, Exception> onFault, IRaftBatchObserver? observer = null)
    {
        _writer = writer;
        _inbox = inbox;
        _onFault = onFault;
        _observer = observer;
        _thread = new Thread(Run) { Name = "log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>The inbox of the replica whose WAL this is.</summary>
    public Inbox Inbox => _inbox;

    public void Persist(RaftBatch batch)
    {
        lock (_lock)
        {
            _waiting.Add(batch);
            Wake();
        }
    }

    public void Post(Action<LogWriter> task)
    {
        lock (_lock)
        {
            _tasks.Add(task);
            Wake();
        }
    }

    /// <summary>Writes all queued batches, then closes the WAL cleanly.</summary>
    public void Dispose()
    {
        FollowUps.RequireMayBlock();
        lock (_lock)
        {
            _isStopping = true;
            Wake();
        }

        _thread.Join();
        _wake.Dispose();
        _writer.Log.Dispose();
    }

    private void Wake()
    {
        if (_isSleeping)
            _wake.Set();
        _isSleeping = false;
    }

    [SuppressMessage(
        "Design", "CA1031", Justification = "The top of a lane: whatever happened, the owner must hear of it.")]
    private void Run()
    {
        try
        {
            List<RaftBatch> batch = [];
            List<Action<LogWriter>> tasks = [];
            while (TakeAll(ref batch, ref tasks))
            {
                Write(batch);
                foreach (Action<LogWriter> task in tasks)
                    task(_writer.Log);
                batch.Clear();
                tasks.Clear();
            }

            // Skipped after a failure, so that an incomplete WAL is not marked as cleanly closed.
            _writer.Log.Close();
        }
        catch (Exception fault)
        {
            _onFault("log", fault);
        }
    }

    private bool TakeAll(ref List<RaftBatch> batch, ref List<Action<LogWriter>> tasks)
    {
        while (true)
        {
            lock (_lock)
            {
                if (_waiting.Count > 0 || _tasks.Count > 0)
                {
                    (batch, _waiting) = (_waiting, batch);
                    (tasks, _tasks) = (_tasks, tasks);
                    return true;
                }

                if (_isStopping)
                    return false;
                _isSleeping = true;
            }

            _ = _wake.WaitOne();
        }
    }

    private void Write(List<RaftBatch> batch)
    {
        if (batch.Count == 0)
            return;

        _observer?.OnWriting(batch);
        bool mustSync = false;
        foreach (RaftBatch raftBatch in batch)
        {
            _writer.Append(raftBatch);
            mustSync |= raftBatch.Output.MustSync;
        }

        // Writes that need no fsync are synced with the next write that does.
        if (mustSync)
            _writer.Log.Sync();
        _observer?.OnWritten(batch);
        using FollowUps.Scope followUps = FollowUps.Collect();
        foreach (RaftBatch raftBatch in batch)
            _inbox.Post(ReplicaEvent.Persisted(raftBatch));
    }
}
