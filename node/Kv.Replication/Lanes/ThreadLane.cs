using System.Diagnostics.CodeAnalysis;
using Kv.Files;

namespace Kv.Replication;

/// <summary>A thread that runs posted work in order. Each item is a whole batch, so the lock on the queue is cheap. The
/// queue is unbounded because its producers have limits: the replica limits queued requests and uncommitted entries,
/// and the store limits batches that wait for a commit. An exception stops the thread and is reported to the owner,
/// which ends the process.</summary>
public sealed class ThreadLane : ILane, IDisposable
{
    private readonly Lock _lock = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly Queue<Action> _waiting = new();
    private readonly Action<string, Exception> _onFault;
    private readonly Thread _thread;
    private bool _isSleeping; // this field and the next are guarded by _lock
    private bool _isStopping;

    public ThreadLane(string name, Action<string, Exception> onFault)
    {
        _onFault = onFault;
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public bool IsKeepingUp
    {
        get
        {
            lock (_lock)
                return _waiting.Count == 0;
        }
    }

    public void Post(Action work)
    {
        lock (_lock)
        {
            if (_isStopping)
                return;
            _waiting.Enqueue(work);
            Wake();
        }
    }

    /// <summary>Runs the queued work, then stops the thread. Work posted later is dropped; multi-step jobs resume at
    /// the next start.</summary>
    public void Dispose()
    {
        FollowUps.RequireMayBlock();
        lock (_lock)
        {
            if (_isStopping)
                return;
            _isStopping = true;
            Wake();
        }

        if (Thread.CurrentThread == _thread)
            return; // the thread exits after the current work
        _thread.Join();
        _wake.Dispose();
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
            while (TryTake(out Action? work))
                work();
        }
        catch (Exception fault)
        {
            _onFault(_thread.Name!, fault);
        }
    }

    // Returns false when the thread is stopping and the queue is empty.
    private bool TryTake([MaybeNullWhen(false)] out Action work)
    {
        while (true)
        {
            lock (_lock)
            {
                if (_waiting.TryDequeue(out work))
                    return true;
                if (_isStopping)
                    return false;
                _isSleeping = true;
            }

            _ = _wake.WaitOne();
        }
    }
}
