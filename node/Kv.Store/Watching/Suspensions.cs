namespace Kv.Store.Watching;

/// <summary>Withholds events from watchers that fail a check of their rights, until the member has caught up and has
/// checked them again. A member that lags may be replaying a revocation that was taken back before the watcher began.
/// </summary>
internal sealed class Suspensions(WatcherIndex live, CatchUp catchUp, WatchCounters counters)
{
    /// <summary>Suspends those of the stream's watchers that are denied, and asks for their second check.</summary>
    /// <param name="revision">The revision up to which live watchers have their events.</param>
    public void Check(WatchStream stream, IEnumerable<Watcher> watchers, long revision)
    {
        if (stream.Rights is not { } rights)
            return;
        List<Watcher>? denied = null;
        foreach (Watcher watcher in watchers)
        {
            if (watcher.State == WatcherState.Suspended || rights.Check(watcher.Request.Range) == KvError.None)
                continue;
            Suspend(watcher, revision);
            (denied ??= []).Add(watcher);
        }

        if (denied is not null)
            rights.CatchUp(() => stream.Recheck(denied));
    }

    /// <summary>Resumes the watchers that have their rights again, and returns the others.</summary>
    public List<(Watcher Watcher, KvError Denial)> Recheck(WatchStream stream, List<Watcher> watchers, long revision)
    {
        List<(Watcher Watcher, KvError Denial)> denied = [];
        foreach (Watcher watcher in watchers)
        {
            bool isCanceled = stream.State.Watchers.GetValueOrDefault(watcher.Id) != watcher;
            if (isCanceled)
                continue;
            KvError denial = stream.Rights?.Check(watcher.Request.Range) ?? KvError.None;
            if (denial != KvError.None)
                denied.Add((watcher, denial));
            else if (watcher.State == WatcherState.Suspended)
                Resume(watcher, revision);
        }

        return denied;
    }

    private void Suspend(Watcher watcher, long revision)
    {
        switch (watcher.State)
        {
            case WatcherState.Lost:
                return; // it gets no events anyway
            case WatcherState.Live:
                watcher.Next = Math.Max(watcher.Next, revision + 1);
                live.Remove(watcher);
                counters.AddSlowWatchers(1);
                break;
            case WatcherState.Behind:
                catchUp.Remove(watcher);
                break;
        }

        watcher.State = WatcherState.Suspended;
    }

    private void Resume(Watcher watcher, long revision)
    {
        if (watcher.Next <= revision)
        {
            catchUp.Add(watcher);
            return;
        }

        watcher.State = WatcherState.Live;
        live.Add(watcher);
        counters.AddSlowWatchers(-1);
    }
}
