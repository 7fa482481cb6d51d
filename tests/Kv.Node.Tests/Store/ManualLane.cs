using Kv.Files;

namespace Kv.Node.Tests.Store;

/// <summary>A lane that runs its work only when the test calls it.</summary>
internal sealed class ManualLane : ILane
{
    private readonly Queue<Action> _work = new();

    public int Count => _work.Count;

    public void Post(Action work) => _work.Enqueue(work);

    /// <summary>Runs the oldest work item. Returns false if there is none.</summary>
    public bool RunOne()
    {
        if (!_work.TryDequeue(out Action? work))
            return false;

        work();
        return true;
    }

    public void Clear() => _work.Clear();
}
