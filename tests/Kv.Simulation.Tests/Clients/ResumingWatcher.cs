using System.Text;
using Etcdserverpb;
using Kv.Simulation.Tests.Hosts;
using Kv.Simulation.Tests.World;
using Kv.Store.Watching;
using Kv.Testing.Linearizability;
using Mvccpb;

namespace Kv.Simulation.Tests.Clients;

/// <summary>One watcher of a <see cref="WatchingClient"/>. From its start revision on, it must receive each event once,
/// in order and without gaps, unless the event was compacted first. No header may cover an event that it lacks.
/// </summary>
/// <param name="key">The watched key; null for all keys.</param>
internal sealed class ResumingWatcher(
    SimulatedWorld world, WatchedRevisions watched, int client, ResumeRule rule, string? key)
{
    private readonly bool _wantsFragments = world.Chance(0.5);
    private readonly bool _wantsProgress = world.Chance(0.5);

    // The events that no header has covered yet, and the revisions that headers covered without an event.
    private readonly List<Event> _uncovered = [];
    private readonly HashSet<long> _silent = [];
    private long _bookmark = 2;
    private bool _isCreated;

    /// <summary>The first revision that no header has covered.</summary>
    public long Next { get; private set; } = 2;

    private string Name => $"watcher of client {client}";

    /// <summary>Returns the request for a new stream. A bookmark can be beyond <see cref="Next"/> only if it is from a
    /// created response. The client then skips events, as it does with etcd.</summary>
    public WatchCreate Resume()
    {
        (Next, _isCreated) = (_bookmark, false);
        _uncovered.Clear();
        WatchRange range = key is null ? WatchRange.Of([], [0]) : WatchRange.Of(Encoding.UTF8.GetBytes(key), []);
        return new WatchCreate(range, StartRevision: Next, ProgressNotify: _wantsProgress, Fragment: _wantsFragments);
    }

    public void OnResponse(MemberProcess process, WatchResponse response)
    {
        if (response.Canceled)
        {
            if (response.CompactRevision < Next)
                throw Unexpected(process, $"{response}");

            // The compact revision itself may be incomplete, so resume after it.
            _bookmark = response.CompactRevision + 1;
            return;
        }

        _isCreated |= response.Created;
        if (!_isCreated)
            return; // progress of the stream's earlier watchers
        if (!response.Created)
            Check(process, response);
        _bookmark = BookmarkAfter(response);
    }

    /// <summary>Checks a watcher of one key against the events that the watchers of all keys received.</summary>
    public void RequireNoGaps()
    {
        foreach ((long revision, IReadOnlyList<ObservedChange> changes) in watched.All)
        {
            if (_silent.Contains(revision) && changes.Any(change => change.Key == key))
                throw new SimulationFailedException($"a {Name} ({rule}) missed revision {revision} of {key}");
        }
    }

    private long BookmarkAfter(WatchResponse response) => (rule, response) switch
    {
        (ResumeRule.AfterEvent or ResumeRule.AfterHeader, { Created: true }) => _bookmark,
        (ResumeRule.AfterHeader or ResumeRule.AfterEveryHeader, _) => response.Header.Revision + 1,
        (_, { Fragment: true }) => _bookmark,
        (_, { Events.Count: > 0 }) => response.Events[^1].Kv.ModRevision + 1,
        (ResumeRule.AfterEvent, _) => response.Header.Revision + 1,
        _ => Math.Max(_bookmark, response.Header.Revision),
    };

    private void Check(MemberProcess process, WatchResponse response)
    {
        long header = response.Header.Revision;
        if (header < Next - 1)
            throw Unexpected(process, $"a header of {header}");

        _uncovered.AddRange(response.Events);
        for (; Next <= header; Next++)
        {
            ObservedChange[] changes =
                [.. _uncovered.TakeWhile(change => change.Kv.ModRevision == Next).Select(EtcdMessages.ToChange)];
            _uncovered.RemoveRange(0, changes.Length);
            if (changes.Length > 0)
                OnRevision(process, changes);
            else if (!watched.IsCompactedAt(Next))
                OnSilentRevision(process, header);
        }

        // Only a fragment may end with a part of the next revision.
        if (_uncovered.Find(change => !response.Fragment || change.Kv.ModRevision != Next) is { } stray)
            throw Unexpected(process, $"revision {stray.Kv.ModRevision} with a header of {header}");
    }

    private void OnRevision(MemberProcess process, ObservedChange[] changes)
    {
        process.Note(TraceKind.Watched, client, Next);
        if (key is null)
            watched.Add(Next, changes, world.Now, $"a {Name} at member {process.Host.Id}");
    }

    private void OnSilentRevision(MemberProcess process, long header)
    {
        if (key is null)
            throw Unexpected(process, $"a header of {header} without it");
        _silent.Add(Next);
    }

    private SimulationFailedException Unexpected(MemberProcess process, string sent) =>
        new($"a {Name} expected revision {Next}, but member {process.Host.Id} sent {sent} ({rule})");
}
