namespace Kv.Operator.StatusPage;

/// <summary>Caches the rendered status page for all viewers. After the data changes, the page is rendered again, but at
/// most once a second.</summary>
/// <param name="read">Reads the informer caches.</param>
/// <param name="time">The clock.</param>
internal sealed class PageCache(Func<PageData> read, TimeProvider time)
{
    /// <summary>The minimum interval between renders.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The page is rendered again at this age even if no change was signalled, because a change in the
    /// operator's own health raises no notification.</summary>
    public static readonly TimeSpan ViewMax = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = NewChangeSignal();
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

    /// <summary>Returns the cached page, and first renders the page again if it is out of date. A signalled change
    /// shows after at most a second.</summary>
    public RenderedPage Read()
    {
        lock (_lock)
        {
            if (_last is { } last && IsFresh(last))
                return last;

            // The change signal is reset before the caches are read, so that a change during the rendering is not
            // missed.
            if (_changed.Task.IsCompleted)
                _changed = NewChangeSignal();
            Task changed = _changed.Task;
            _last = new RenderedPage(PageView.Of(read()), changed, time.GetTimestamp());
            return _last;
        }
    }

    private bool IsFresh(RenderedPage page)
    {
        TimeSpan age = time.GetElapsedTime(page.At);
        return age < (page.Changed.IsCompleted ? Pause : ViewMax);
    }

    private static TaskCompletionSource NewChangeSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>One render of the page.</summary>
    /// <param name="View">The content.</param>
    /// <param name="Changed">Completes when the content may be out of date.</param>
    /// <param name="At">The timestamp of the render.</param>
    internal sealed record RenderedPage(PageView View, Task Changed, long At);
}
