using Etcdserverpb;
using Kv.Store;
using Kv.Store.Watching;
using Mvccpb;

namespace Kv.Node.Tests.Watching;

/// <summary>Computes the events that one watcher should receive by scanning the full history.</summary>
internal sealed class CheckedWatcher(WatchCreate request, MemoryStore store, WatchLimits limits)
{
    private readonly string _key = MemoryStore.Text(request.Range.Key);
    private readonly string _end = MemoryStore.Text(request.Range.RangeEnd);
    private long _next;
    private int _subNext;
    private bool _isInFragments;

    public WatchCreate Request { get; private set; } = request;

    /// <summary>The watch ID. Null before creation and after cancellation.</summary>
    public long? Id { get; set; }

    /// <summary>Whether the watcher was cancelled or compacted, so that it must receive nothing more.</summary>
    public bool IsOver { get; set; }

    public void OnCreated(long id, long revision)
    {
        Assert.Null(Id);
        Id = id;
        _next = Request.StartRevision == 0 ? revision + 1 : Request.StartRevision;
    }

    /// <summary>Prepares to resume at the next revision, as a client does after reconnecting.</summary>
    public void Resume()
    {
        if (_next > 0)
            Request = Request with { StartRevision = _next };
        Id = null;
        (_subNext, _isInFragments) = (0, false);
    }

    public void OnEvents(WatchResponse response)
    {
        Assert.False(IsOver);
        Assert.True(response.CalculateSize() < limits.FragmentBytes
            || !Request.Fragment || response.Events.Count == 1 || !response.Fragment);
        foreach (Event change in response.Events)
        {
            Change expected = Expected(_next, _subNext).First();
            CheckEvent(expected, change);
            (_next, _subNext) = (expected.Revision.Main, (int)expected.Revision.Sub + 1);
        }

        // A client may resume after the header's revision.
        long header = response.Header.Revision;
        Assert.InRange(header, response.Fragment ? _next - 1 : _next, long.MaxValue);
        Assert.DoesNotContain(Expected(_next, _subNext).Take(1), change => change.Revision.Main <= header);
        _isInFragments = response.Fragment;
        if (header >= _next)
            (_next, _subNext) = (header + 1, 0);
    }

    public void OnProgress(long revision)
    {
        if (IsOver)
            return;
        Assert.False(_isInFragments);
        Assert.True(Request.StartRevision <= revision);
        Assert.DoesNotContain(Expected(_next, 0), change => change.Revision.Main <= revision);
        _next = Math.Max(_next, revision + 1);
    }

    public void OnLost(WatchResponse response)
    {
        Assert.True(response.Canceled);
        Assert.Equal(0, response.Header.Revision);
        Assert.True(_next < response.CompactRevision);
        Assert.False(IsOver);
        IsOver = true;
    }

    public void CheckComplete()
    {
        if (!IsOver)
            Assert.Empty(Expected(_next, _subNext));
    }

    private IEnumerable<Change> Expected(long next, int subNext) => store.Changes.Where(change =>
        new Revision(next, subNext) <= change.Revision
        && MemoryStore.IsIn(MemoryStore.Text(change.Key.Span), _key, _end)
        && !Request.Filters.HasFlag(change.IsDelete ? WatchFilters.NoDelete : WatchFilters.NoPut));

    private void CheckEvent(Change expected, Event watchEvent)
    {
        KeyValue keyValue = KeyValue.Parser.ParseFrom(expected.KeyValue.Span);
        Assert.Equal(keyValue, watchEvent.Kv);
        Assert.Equal(expected.IsDelete ? Event.Types.EventType.Delete : Event.Types.EventType.Put, watchEvent.Type);

        Change previous = store.Changes.LastOrDefault(change =>
            change.Revision.Main < expected.Revision.Main && change.Key.Span.SequenceEqual(expected.Key.Span));
        bool hadPrevious = previous.Revision.Main != 0 && !previous.IsDelete;
        if (!Request.WithPrevious || !hadPrevious)
            Assert.Null(watchEvent.PrevKv);
        else if (watchEvent.PrevKv is not null || store.CompactRevision < expected.Revision.Main)
            Assert.Equal(KeyValue.Parser.ParseFrom(previous.KeyValue.Span), watchEvent.PrevKv);
    }
}
