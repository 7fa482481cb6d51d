using Kv.Kubernetes.Events;

namespace Kv.Operator.StatusPage;

/// <summary>Remembers the latest Kubernetes events that this process has published, for the status page. Keeping them
/// in memory means that the operator need not watch all events, which would load the API server and need another
/// permission.</summary>
internal sealed class RecentEvents
{
    private const int PerObjectMax = 10;
    private const int TotalMax = PerObjectMax * PageView.ClustersMax;

    private readonly Lock _lock = new();
    private readonly List<RecordedEvent> _newestFirst = [];

    /// <summary>Remembers a published Kubernetes event for the status page. The oldest event of the same object, or the
    /// oldest of all, is dropped if there are too many.</summary>
    public void Add(RecordedEvent added)
    {
        bool IsOfSameObject(RecordedEvent other) => other.Regarding.Uid == added.Regarding.Uid;
        lock (_lock)
        {
            _newestFirst.Insert(0, added);
            if (_newestFirst.Count(IsOfSameObject) > PerObjectMax)
                _newestFirst.RemoveAt(_newestFirst.FindLastIndex(IsOfSameObject));
            else if (_newestFirst.Count > TotalMax)
                _newestFirst.RemoveAt(TotalMax);
        }
    }

    public IReadOnlyList<RecordedEvent> List()
    {
        lock (_lock)
            return [.. _newestFirst];
    }
}
