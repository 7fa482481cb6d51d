using Etcdserverpb;
using Mvccpb;

namespace Kv.Interop.Tests.Differential;

/// <summary>All that one watcher has received, regardless of how the server divided it into responses.</summary>
internal sealed class WatchLog(WatchCreateRequest request)
{
    private readonly List<Event> _events = [];

    // Why the server has canceled the watcher, or null if it has not.
    private string? _cancellation;

    public WatchCreateRequest Request => request;

    public int EventCount => _events.Count;

    public bool IsCanceled => _cancellation is not null;

    /// <summary>The revision up to which the server has confirmed that it has sent all events.</summary>
    public long ProgressRevision { get; private set; }

    public void Add(WatchResponse response)
    {
        _events.AddRange(response.Events);
        if (response.Canceled)
            _cancellation = $"canceled: '{response.CancelReason}', compacted at {response.CompactRevision}";
        else if (!response.Created && response.Events.Count == 0)
            ProgressRevision = response.Header.Revision;
    }

    /// <summary>Drops each event of the revision whose key changes again in the same revision. A compaction at that
    /// revision deletes such events in the background, so a watcher may or may not get them.</summary>
    public void DropOverwrittenAt(long revision)
    {
        Event[] events = [.. _events.TakeWhile(each => each.Kv.ModRevision == revision)];
        _events.RemoveRange(0, events.Length);
        _events.InsertRange(
            0, events.Where((each, index) => !events.Skip(index + 1).Any(later => later.Kv.Key == each.Kv.Key)));
    }

    public void MustMatch(WatchLog actual, Server server)
    {
        if (_cancellation == actual._cancellation && _events.SequenceEqual(actual._events))
            return;
        string difference = Difference.Describe(ToString(), actual.ToString());
        Assert.Fail($"{server} differs from the model.\nwatch {request}\n{difference}");
    }

    public override string ToString() => $"{string.Join(' ', _events)} {_cancellation}";
}
