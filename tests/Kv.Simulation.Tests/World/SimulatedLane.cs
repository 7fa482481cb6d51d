using Kv.Files;

namespace Kv.Simulation.Tests.World;

/// <summary>A simulated lane. It runs posted work in order, with a short delay before each item.</summary>
/// <param name="schedule">Runs its argument after that delay.</param>
internal sealed class SimulatedLane(Action<Action> schedule) : ILane
{
    private readonly Queue<Action> _waiting = new();
    private bool _isBusy;

    public bool IsIdle => _waiting.Count == 0;

    public void Post(Action work)
    {
        _waiting.Enqueue(work);
        if (_isBusy)
            return;
        _isBusy = true;
        schedule(Work);
    }

    private void Work()
    {
        _waiting.Dequeue()();
        _isBusy = _waiting.Count > 0;
        if (_isBusy)
            schedule(Work);
    }
}
