namespace Kv.Store.Watching;

/// <summary>Withholds events from watchers that fail a check of their rights. If the right returns in time, the watcher
/// reads the withheld events from history, and so continues without a gap. A right returns when a script replaces a
/// permission by revoking and granting it, or when a member that lags replays such a change.</summary>
internal sealed class Suspensions(WatcherIndex live, CatchUp catchUp, WatchCounters counters)
{
    /// <summary>Suspends those of the stream's watchers that are denied, and asks for their last check. Resumes those
    /// that have their rights again.</summary>
    /// <param name="revision">The revision up to which live watchers have their events.</param>
    public void Check(WatchStream stream, IEnumerable<Watcher> watchers, long revision)
    {
        if (stream.Rights is not { } rights)
            return;
        List<Watcher>? suspension = null;
        KvError cause = KvError.None;
        foreach (Watcher watcher in watchers)
        {
            if (watcher.State == WatcherState.Lost)
                continue; // it gets no events anyway, and its client knows that
            KvError denial = rights.Check(watcher.Request.Range);
            bool isSuspended = watcher.State == WatcherState.Suspended;
            if (denial == KvError.None && isSuspended)
            {
                Resume(watcher, revision);
            }
            else if (denial != KvError.None && !isSuspended)
            {
                Suspend(watcher, revision);
                cause = denial;
                watcher.Suspension = suspension ??= [];
                suspension.Add(watcher);
            }
        }

        if (suspension is not null)
            rights.AwaitLastCheck(cause, () => stream.Recheck(suspension));
    }

    /// <summary>Makes the last check of the watchers that are still in this suspension.</summary>
    /// <returns>Those that are denied. The others are resumed.</returns>
    public List<(Watcher Watcher, KvError Denial)> Recheck(WatchStream stream, List<Watcher> suspension, long revision)
    {
        List<(Watcher Watcher, KvError Denial)> denied = [];
        foreach (Watcher watcher in suspension)
        {
            bool isCanceled = stream.State.Watchers.GetValueOrDefault(watcher.Id) != watcher;
            if (isCanceled || watcher.Suspension != suspension)
                continue;
            KvError denial = stream.Rights?.Check(watcher.Request.Range) ?? KvError.None;
            if (denial == KvError.None)
                Resume(watcher, revision);
            else
                denied.Add((watcher, denial));
        }

        return denied;
    }

    private void Suspend(Watcher watcher, long revision)
    {
        switch (watcher.State)
        {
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
        watcher.Suspension = null;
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
