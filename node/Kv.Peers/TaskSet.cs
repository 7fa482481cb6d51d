namespace Kv.Peers;

/// <summary>Tracks background tasks so that their owner can await them on shutdown.</summary>
internal sealed class TaskSet
{
    private readonly Lock _lock = new();
    private readonly HashSet<Task> _running = [];

    public void Add(Task task)
    {
        lock (_lock)
            _running.Add(task);
        _ = ForgetAsync(task);
    }

    public Task WhenAllAsync()
    {
        lock (_lock)
            return Task.WhenAll(_running);
    }

    private async Task ForgetAsync(Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            _running.Remove(task);
    }
}
