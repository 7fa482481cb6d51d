namespace Kv.Store.Watching;

/// <summary>Delivers staged events to the watchers' streams. It records which consumers to wake and which watchers'
/// streams were full.</summary>
internal sealed class Delivery(WatchCounters counters)
{
    // The delivering thread sends so little itself, which saves waking the thread pool.
    private const long SentCostMax = 128 * 1024;
    private const int SentStreamsMax = 3;

    private readonly List<WatchStream> _toWake = [];
    private bool _isBulky;

    public List<Watcher> Refused { get; } = [];

    /// <summary>Delivers the staged events, which must be all events of the revisions <paramref name="from"/> to
    /// <paramref name="through"/>, to each watcher from its <see cref="Watcher.Next"/> on. Watchers that still need
    /// earlier revisions are skipped. If a stream is full, its watcher's Next is the first undelivered revision.
    /// </summary>
    public void DeliverTo(List<WatchGroup> groups, long from, long through)
    {
        foreach (WatchGroup group in groups)
        {
            ReadOnlySpan<PendingEvent> events = group.Staged.Events;
            _isBulky |= group.Staged.Cost > SentCostMax;
            foreach (PendingEvent pending in events)
                _isBulky |= pending.IsStreamed;
            foreach (Watcher member in group.Members)
            {
                if (member.Next < from)
                    continue;
                if (member.Next <= events[0].Revision)
                    DeliverTo(member, events, group.Staged.Cost, through);
                else
                    DeliverFrom(member, events, through);
            }

            group.Staged.Clear();
        }
    }

    public void DeliverTo(WatchStream stream, WatchNotice notice)
    {
        if (stream.Outbox.Add(notice))
            _toWake.Add(stream);
    }

    public void WakeConsumers()
    {
        if (_isBulky || _toWake.Count == 0)
        {
            WakeEach();
            FollowUps.HandOver(); // the apply thread has a scope of its own
        }
        else if (_toWake.Count <= SentStreamsMax)
        {
            using (FollowUps.Collect())
                WakeEach();
        }
        else
        {
            using (FollowUps.Gather())
                WakeEach();
        }

        _isBulky = false;
    }

    private void WakeEach()
    {
        foreach (WatchStream stream in _toWake)
            stream.Wake();
        _toWake.Clear();
    }

    private void DeliverFrom(Watcher watcher, ReadOnlySpan<PendingEvent> events, long through)
    {
        int first = 0;
        while (first < events.Length && events[first].Revision < watcher.Next)
            first++;
        if (first == events.Length)
            return;

        long cost = 0;
        foreach (PendingEvent pending in events[first..])
            cost += pending.Cost;
        DeliverTo(watcher, events[first..], cost, through);
    }

    private void DeliverTo(Watcher watcher, ReadOnlySpan<PendingEvent> events, long cost, long through)
    {
        if (!watcher.Stream.Outbox.TryAdd(watcher, events, cost, through, out bool mustWake))
        {
            watcher.Next = events[0].Revision;
            Refused.Add(watcher);
            return;
        }

        watcher.HasRecentEvents = true;
        counters.AddEvents(events.Length);
        if (mustWake)
            _toWake.Add(watcher.Stream);
    }
}
