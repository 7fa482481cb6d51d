using k8s.Models;
using Kv.Kubernetes.Informers;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Filters that decide which changes trigger a reconcile.</summary>
public static class ChangeFilters
{
    /// <summary>Accepts changes to the spec, labels, annotations and deletion state. Ignores status updates, which the
    /// operator writes itself.</summary>
    public static bool ByIntent<TEntity>(EntityChange<TEntity> change)
        where TEntity : k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (change.Type != WatchEventType.Modified || change.IsResync || change.Old is null)
            return true;
        (var old, var now) = (change.Old.Metadata, change.New.Metadata);
        return old.Generation != now.Generation
            || old.DeletionTimestamp != now.DeletionTimestamp
            || !AreEqual(old.Labels, now.Labels)
            || !AreEqual(old.Annotations, now.Annotations);
    }

    /// <summary>Accepts every change.</summary>
    public static bool Any<TEntity>(EntityChange<TEntity> change)
        where TEntity : k8s.IKubernetesObject<V1ObjectMeta> => change is not null;

    private static bool AreEqual(IDictionary<string, string>? left, IDictionary<string, string>? right)
    {
        int leftCount = left?.Count ?? 0;
        int rightCount = right?.Count ?? 0;
        if (leftCount != rightCount)
            return false;
        if (left is null || right is null)
            return true;
        return left.All(each => right.TryGetValue(each.Key, out string? value) && value == each.Value);
    }
}
