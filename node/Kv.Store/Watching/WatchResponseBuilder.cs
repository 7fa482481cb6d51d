namespace Kv.Store.Watching;

/// <summary>Builds WatchResponses from a stream's queue. It combines a watcher's pending events up to the response
/// limits. A revision stays in one response unless the watcher requested fragments, which are cut at the same points as
/// in etcd.
/// <para>Clients resume after a header's revision, so it must stay below every event that is still to be sent.</para>
/// </summary>
internal sealed class WatchResponseBuilder(WatchLimits limits, WatchOutput output, IHistory history)
{
    private readonly EventList _taken = new();
    private Watcher? _watcher;
    private long _takenThrough;
    private StreamedRevision? _streamed;

    // Indexes into _taken. [_from, _to) was returned last, [_to, _responseEnd) belongs to the remaining fragments of
    // that response, and the rest belongs to later responses.
    private int _from;
    private int _to;
    private int _responseEnd;

    public bool NeedsScan => _to < _taken.Count && _taken.Events[_to].IsStreamed;

    /// <summary>Returns the events of the last response. A second call returns none.</summary>
    public ReadOnlySpan<PendingEvent> TakeWritten()
    {
        ReadOnlySpan<PendingEvent> written = _taken.Events[_from.._to];
        _from = _to;
        return written;
    }

    public WatchOutput? TryCut(Outbox outbox, bool mayScan)
    {
        if (_to == _taken.Count)
        {
            _taken.Clear();
            (_from, _to, _responseEnd) = (0, 0, 0);
            if (!outbox.TryTake(_taken, out WatchNotice? notice, out _watcher, out _takenThrough))
                return null;
            if (notice is not null)
            {
                output.SetNotice(notice);
                return output;
            }
        }

        if (!NeedsScan)
            CutEvents(_watcher!);
        else if (mayScan)
            CutStreamed(_watcher!);
        else
            return null;
        return output;
    }

    // The placeholder stays the next event until its last fragment has been cut.
    private void CutStreamed(Watcher watcher)
    {
        _from = _to;
        StreamedRevision streamed = _streamed ?? new(history, watcher.Request, _taken.Events[_from].Revision);
        long bytesMax = watcher.Request.Fragment
            ? limits.FragmentBytes - output.MeasureHead(watcher.Id, _takenThrough, isFragment: true)
            : long.MaxValue;
        KvError error = streamed.Measure(bytesMax);
        _streamed = streamed.IsFragment ? streamed : null;
        if (!streamed.IsFragment)
            _responseEnd = ++_to;
        output.SetStreamed(watcher.Id, SentThrough(), streamed, error);
    }

    private void CutEvents(Watcher watcher)
    {
        _from = _to;
        if (_to == _responseEnd)
            _responseEnd = ResponseEnd();
        _to = watcher.Request.Fragment ? FragmentEnd(watcher) : _responseEnd;
        output.SetEvents(watcher.Id, SentThrough(), isFragment: _to < _responseEnd, _taken, _from.._to);
    }

    /// <summary>The revision up to which the watcher has all its events, with the response that was just cut.</summary>
    private long SentThrough() => _to == _taken.Count ? _takenThrough : _taken.Events[_to].Revision - 1;

    /// <summary>Returns the end of the next response: the revision boundary at which it reaches its limits.</summary>
    private int ResponseEnd()
    {
        ReadOnlySpan<PendingEvent> events = _taken.Events;
        int end = _from;
        long bytes = 0;
        for (int revisions = 0; revisions < limits.ResponseRevisionsMax && end < events.Length; revisions++)
        {
            int next = end;
            while (next < events.Length && events[next].Revision == events[end].Revision)
                bytes += events[next++].Bytes.Length;
            if (events[end].IsStreamed || (bytes > limits.ResponseBytesMax && end > _from))
                break;
            end = next;
        }

        return end;
    }

    /// <summary>Returns the end of the next fragment. A fragment stays below the size limit, but has at least one
    /// event.</summary>
    private int FragmentEnd(Watcher watcher)
    {
        ReadOnlySpan<PendingEvent> events = _taken.Events[.._responseEnd];
        long bytes = output.MeasureHead(watcher.Id, _takenThrough, isFragment: true);
        int end = _from;
        while (end < events.Length)
        {
            bytes += events[end].Bytes.Length;
            if (end > _from && bytes >= limits.FragmentBytes)
                break;
            end++;
        }

        return end;
    }
}
