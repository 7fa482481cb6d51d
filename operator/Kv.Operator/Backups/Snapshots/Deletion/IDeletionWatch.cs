using k8s.Models;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Cleans up after objects that were deleted without a finalizer.</summary>
public interface IDeletionWatch
{
    DeletionWithoutFinalizer Snapshots { get; }

    /// <summary>Whether objects in this namespace need finalizers, because the operator lacks the permissions to find
    /// out afterwards why an object was deleted.</summary>
    Task<bool> NeedsFinalizersAsync(string @namespace, CancellationToken cancellationToken);

    /// <summary>Whether the operator is still cleaning up after a deleted object that had the same kind and name as
    /// this new object, which must then wait.</summary>
    bool IsPending<TEntity>(TEntity successor)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>;
}
