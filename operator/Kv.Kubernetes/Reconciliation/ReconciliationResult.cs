using System.Diagnostics.CodeAnalysis;
using k8s.Models;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>The outcome of a reconcile, and when to run the next one.</summary>
[SuppressMessage("Design", "CA1000", Justification = "The shape that users of KubeOps know.")]
public sealed record ReconciliationResult<TEntity>
    where TEntity : k8s.IKubernetesObject<V1ObjectMeta>
{
    private ReconciliationResult(TEntity entity, bool isSuccess)
    {
        Entity = entity;
        IsSuccess = isSuccess;
    }

    public TEntity Entity { get; }

    [MemberNotNullWhen(false, nameof(ErrorMessage))]
    public bool IsSuccess { get; }

    [MemberNotNullWhen(true, nameof(ErrorMessage))]
    public bool IsFailure => !IsSuccess;

    public string? ErrorMessage { get; private init; }

    public Exception? Error { get; private init; }

    /// <summary>When to reconcile again even if nothing changes. If null, a success is not requeued and a failure uses
    /// the backoff.</summary>
    public TimeSpan? RequeueAfter { get; private init; }

    public static ReconciliationResult<TEntity> Success(TEntity entity, TimeSpan? requeueAfter = null) =>
        new(entity, isSuccess: true) { RequeueAfter = requeueAfter };

    public static ReconciliationResult<TEntity> Failure(
        TEntity entity,
        string errorMessage,
        Exception? error = null,
        TimeSpan? requeueAfter = null) =>
        new(entity, isSuccess: false) { ErrorMessage = errorMessage, Error = error, RequeueAfter = requeueAfter };
}
