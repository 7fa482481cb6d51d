namespace Kv.Simulation.Tests.World;

/// <summary>A simulated process. Its events are deferred while it is paused, and discarded after it ends.</summary>
internal abstract class Process(SimulatedWorld world)
{
    private readonly Queue<Action> _waiting = new();

    public bool HasEnded { get; private set; }

    public bool IsPaused { get; private set; }

    protected SimulatedWorld World => world;

    /// <summary>Schedules work for this process.</summary>
    public void After(TimeSpan delay, Action work) => world.After(delay, this, work);

    public void Do(Action work)
    {
        if (HasEnded)
            return;
        if (IsPaused)
            _waiting.Enqueue(work);
        else
            Run(work);
    }

    public void Pause() => IsPaused = true;

    /// <summary>Resumes the process and runs the deferred events in order.</summary>
    public void Resume()
    {
        IsPaused = false;
        while (_waiting.TryDequeue(out Action? work))
            After(TimeSpan.Zero, work);
    }

    /// <summary>Kills the process without a clean shutdown.</summary>
    public void End()
    {
        if (HasEnded)
            return;
        HasEnded = true;
        _waiting.Clear();
        LetGo();
    }

    /// <summary>Runs one work item and handles its effects.</summary>
    protected abstract void Run(Action work);

    protected abstract void LetGo();
}
