namespace Kv.Operator.StatusPage;

/// <summary>Caches the rendered page for all viewers. After a change it is rendered again, at most once a second.
/// </summary>
/// <param name="read">Reads the informer caches.</param>
/// <param name="time">The clock.</param>
internal sealed class PageCache(Func<PageData> read, TimeProvider time)
{
    /// <summary>The minimum interval between renders.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The maximum age of a render. Needed because changes in the process's own health raise no notification.
    /// </summary>
    public static readonly TimeSpan ViewMax = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = NewChange();
    private RenderedPage? _last;

    /// <summary>Signals that displayed data may have changed. Never blocks.</summary>
    public void OnChange()
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            changed = _changed;
            if (changed.Task.IsCompleted)
                return;
        }

        changed.TrySetResult();
    }

    /// <summary>Returns the page, at most a second out of date.</summary>
    public RenderedPage Read()
    {
        lock (_lock)
        {
            if (_last is { } last && IsFresh(last))
                return last;

            // Reset the signal before reading the caches, so that a concurrent change is not missed.
            if (_changed.Task.IsCompleted)
                _changed = NewChange();
            Task changed = _changed.Task;
            _last = new RenderedPage(PageView.Of(read()), changed, time.GetTimestamp());
            return _last;
        }
    }

    private bool IsFresh(RenderedPage look)
    {
        TimeSpan age = time.GetElapsedTime(look.At);
        return age < (look.Changed.IsCompleted ? Pause : ViewMax);
    }

    private static TaskCompletionSource NewChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>One render of the page.</summary>
    /// <param name="View">The content.</param>
    /// <param name="Changed">Completes when the content may be out of date.</param>
    /// <param name="At">The timestamp of the render.</param>
    internal sealed record RenderedPage(PageView View, Task Changed, long At);
}
