using Etcdserverpb;
using Kv.Store.Watching;

namespace Kv.Node.Tests.Watching;

/// <summary>A watch stream that checks each response against the events that its watchers should receive.</summary>
internal sealed class CheckedStream(WatchHub hub, MemoryStore store, WatchLimits limits)
{
    private readonly List<CheckedWatcher> _watchers = [];
    private readonly Queue<CheckedWatcher> _asked = new();
    private WatchClient _client = new(hub);
    private long _headerRevision;

    public WatchStream Stream => _client.Stream;

    public int ProgressHeard { get; private set; }

    public int Lost { get; private set; }

    /// <summary>The number of events that its watchers received.</summary>
    public long Told { get; private set; }

    /// <summary>The number of watchers that the hub should report. Compacted watchers count until they are cancelled.
    /// </summary>
    public int WatcherCount => _watchers.Count(watcher => watcher.Id is not null);

    public void Create(WatchCreate request) => Ask(new CheckedWatcher(request, store, limits));

    public void CancelOne(Random random)
    {
        List<CheckedWatcher> created = [.. _watchers.Where(watcher => watcher.Id is not null)];
        if (created.Count > 0)
            Stream.Cancel(created[random.Next(created.Count)].Id!.Value);
    }

    /// <summary>Closes the stream, dropping pending responses, and resumes all watchers on a new stream.</summary>
    public void Reconnect()
    {
        _client.Stream.Close();
        _client = new WatchClient(hub);
        _headerRevision = 0;
        _asked.Clear();
        List<CheckedWatcher> resumed = [.. _watchers.Where(watcher => !watcher.IsOver)];
        _watchers.Clear();
        foreach (CheckedWatcher watcher in resumed)
        {
            watcher.Resume();
            Ask(watcher);
        }
    }

    public int Read(int max)
    {
        int read = 0;
        while (read < max && _client.Read() is { } response)
        {
            Check(response);
            read++;
        }

        return read;
    }

    public void CheckComplete()
    {
        Assert.Empty(_asked);
        foreach (CheckedWatcher watcher in _watchers)
            watcher.CheckComplete();
    }

    private void Ask(CheckedWatcher watcher)
    {
        _watchers.Add(watcher);
        _asked.Enqueue(watcher);
        Stream.Create(watcher.Request);
    }

    private void Check(WatchResponse response)
    {
        // A response without events has the hub's revision, except that a "compacted" response has none.
        if (response.Events.Count == 0 && response.CompactRevision == 0)
            Assert.True(response.Header.Revision >= _headerRevision);
        _headerRevision = Math.Max(_headerRevision, response.Header.Revision);
        if (response.Created)
        {
            Assert.False(response.Canceled);
            CheckedWatcher created = _asked.Dequeue();
            created.OnCreated(response.WatchId, response.Header.Revision);
            return;
        }

        if (response.WatchId == -1)
        {
            Assert.Empty(response.Events);
            Assert.NotEmpty(_watchers);
            ProgressHeard++;
            foreach (CheckedWatcher watcher in _watchers.Where(watcher => watcher.Id is not null))
                watcher.OnProgress(response.Header.Revision);
            return;
        }

        CheckedWatcher target = _watchers.Single(watcher => watcher.Id == response.WatchId);
        if (response.CompactRevision != 0)
        {
            Lost++;
            target.OnLost(response);
            if (target.Request.WithPrevious)
                Stream.Cancel(response.WatchId); // cancel about half; the rest block progress responses
        }
        else if (response.Canceled)
        {
            target.Id = null;
            target.IsOver = true;
        }
        else if (response.Events.Count == 0)
        {
            ProgressHeard++;
            target.OnProgress(response.Header.Revision);
        }
        else
        {
            target.OnEvents(response);
            Told += response.Events.Count;
        }
    }
}
