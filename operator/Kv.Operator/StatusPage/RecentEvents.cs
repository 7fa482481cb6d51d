using Kv.Kubernetes.Events;

namespace Kv.Operator.StatusPage;

/// <summary>The last events that this process published. Keeping them here spares the API server a watch on all
/// events, and the operator the permission for it.</summary>
internal sealed class RecentEvents
{
    private const int PerObjectMax = 10;
    private const int TotalMax = PerObjectMax * PageView.ClustersMax;

    private readonly Lock _lock = new();
    private readonly List<RecordedEvent> _newestFirst = [];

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
