namespace Kv.Operator.StatusPage;

/// <summary>Caches the rendered status page for all viewers. After the data changes, the page is rendered again, but at
/// most once a second.</summary>
/// <param name="read">Reads the informer caches.</param>
/// <param name="time">The clock.</param>
internal sealed class PageCache(Func<PageData> read, TimeProvider time)
{
    /// <summary>The shortest time before the status page's HTML is built again, so that frequent changes to clusters
    /// cost little CPU time. It is also the shortest time between two updates sent to a browser.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The status page's HTML is built again at this age even if no change was signalled, because a change in
    /// the operator's own health raises no notification.</summary>
    public static readonly TimeSpan ViewMax = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = NewChangeSignal();
    private RenderedPage? _last;

    /// <summary>Signals that the data on the status page may have changed. This marks the cached HTML as out of date,
    /// and wakes the streams that update browsers.</summary>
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

    /// <summary>Returns the cached status page, and first builds its HTML again if it is out of date. A signalled
    /// change shows after at most a second.</summary>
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

    /// <summary>The status page as it was built at one moment.</summary>
    /// <param name="View">The content.</param>
    /// <param name="Changed">Completes when the content may be out of date.</param>
    /// <param name="At">When the page was built, as a timestamp of the TimeProvider.</param>
    internal sealed record RenderedPage(PageView View, Task Changed, long At);
}
