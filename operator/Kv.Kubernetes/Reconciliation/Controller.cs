using System.Diagnostics.CodeAnalysis;
using k8s.Models;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Queues;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.Reconciliation;

/// <summary>Queues the keys of changed objects and runs the workers that reconcile them. Failed keys are retried
/// indefinitely.</summary>
public sealed class Controller<TEntity> : IController, IDisposable
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    /// <summary>How many routine reconciles of one controller may use the CPU at once. Together with the other
    /// controllers, this number is enough to keep two cores busy.</summary>
    private const int BusyRoutineMax = 3;

    private readonly ControllerOptions _options;
    private readonly Reconciler<TEntity> _reconciler;
    private readonly WorkQueue<ObjectKey> _queue;
    private readonly ControllerMetrics _metrics;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private volatile bool _hasBegun;

    internal Controller(
        ControllerOptions options,
        Reconciler<TEntity> reconciler,
        RuntimeMetrics metrics,
        ILogger logger,
        TimeProvider time)
    {
        _options = options;
        _reconciler = reconciler;
        WorkQueueOptions queue = options.Queue with
        {
            RoutineMax = Math.Max(1, options.Workers * 3 / 4),
            BusyRoutineMax = BusyRoutineMax,
        };
        _queue = new WorkQueue<ObjectKey>(options.Name, queue, metrics, time);
        _metrics = metrics.Controllers;
        _logger = logger;
        _time = time;
        _metrics.Track(options.Name, options.Workers);
    }

    public string Name => _options.Name;

    /// <summary>Selects the objects whose reconciles are always urgent, so that they never wait behind routine
    /// work.</summary>
    internal Func<TEntity, bool> NeedsAttention { get; init; } = _ => false;

    /// <summary>Requests a reconcile without a change in Kubernetes.</summary>
    public void Enqueue(ObjectKey key) => _queue.Add(key);

    /// <summary>Enqueues the key of an object after a change. Changes are ignored until the workers start, because the
    /// start enqueues all objects anyway, and because a replica that is not the leader would accumulate keys without
    /// limit.</summary>
    internal void OnChange<TChanged>(ObjectKey key, EntityChange<TChanged> change)
        where TChanged : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (!_hasBegun)
            return;

        // If a dependent object such as a pod was deleted, its owner goes first. The reconcile can create that object
        // again at once, whereas other urgent reconciles may be waiting for servers that do not answer.
        if (change.Type == WatchEventType.Deleted && typeof(TChanged) != typeof(TEntity))
            _queue.AddFirst(key);
        else
            Add(key, isUrgent: !change.IsResync);
    }

    /// <summary>Runs until stopped, and returns when all workers have exited.</summary>
    public Task RunAsync(CancellationToken cancellationToken)
    {
        _hasBegun = true; // set before listing, so that no change is missed
        foreach (TEntity entity in _reconciler.Begin())
            Add(ObjectKey.Of(entity), NeedsAttention(entity));
        return WorkAllAsync(cancellationToken);
    }

    public void Dispose() => _queue.Dispose();

    private void Add(ObjectKey key, bool isUrgent)
    {
        if (isUrgent)
            _queue.Add(key);
        else
            _queue.AddRoutine(key);
    }

    private Task WorkAllAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, _options.Workers)
            .Select(_ => Task.Run(() => WorkAsync(cancellationToken), cancellationToken)))
            .ContinueWith(
                static ended => ended.IsFaulted ? ended : Task.CompletedTask, // cancellation is the normal exit
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default)
            .Unwrap();

    private async Task WorkAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var key = await _queue.TakeAsync(cancellationToken);
            RoutineWork.IsCurrent = _queue.IsRoutine(key);
            long start = _time.GetTimestamp();
            _metrics.Begin(Name);
            try
            {
                await PassAsync(key, cancellationToken);
            }
            finally
            {
                _metrics.End(Name, _time.GetElapsedTime(start));
                _queue.Done(key);
            }
        }
    }

    [SuppressMessage("Design", "CA1031", Justification = "The top of a reconcile: one object must not stop the rest.")]
    private async Task PassAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        using var span = ReconcileSpan.Begin(Name, key);
        using var limit = new CancellationTokenSource(_options.ReconcileMax, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        long start = _time.GetTimestamp();
        try
        {
            var result = await _reconciler.RunAsync(key, either.Token);
            if (result is { IsFailure: true })
                OnFailure(key, result);
            else
                OnSuccess(key, result?.RequeueAfter, _time.GetElapsedTime(start));
        }
        catch (Exception) when (cancellationToken.IsCancellationRequested)
        {
            // The process is shutting down. Any exception is ignored now, because a canceled gRPC call throws its own
            // type. No work is lost, because the next process reconciles every key.
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            _metrics.CountTimeout(Name);
            ReconcileSpan.AddEvent("timeout");
            Fail(key, $"The reconciliation timed out after {_options.ReconcileMax}.");
        }
        catch (TerminalReconcileException exception)
        {
            _metrics.CountTerminal(Name);
            CountResult("error");
            _queue.Forget(key);
            Log.ReconcileEnded(_logger, Name, key, exception.Message);
        }
        catch (KubernetesException exception) when (exception.IsConflict)
        {
            CountResult("requeue");
            Log.ReconcileConflicted(_logger, Name, key, _queue.AddRateLimited(key), exception.Message);
        }
        catch (Exception exception) when (
            exception is KubernetesException or HttpRequestException or IOException or TimeoutException)
        {
            Fail(key, exception.Message);
        }
        catch (Exception exception)
        {
            _metrics.CountPanic(Name);
            CountResult("error");
            Log.ReconcileBroke(_logger, exception, Name, key, _queue.AddRateLimited(key));
        }
    }

    private void OnSuccess(ObjectKey key, TimeSpan? requeueAfter, TimeSpan took)
    {
        _queue.Forget(key);
        if (requeueAfter is { } delay)
            _queue.AddAfter(key, delay, isUrgent: _reconciler.Find(key) is { } entity && NeedsAttention(entity));
        CountResult(requeueAfter is null ? "success" : "requeue_after");
        Log.Reconciled(_logger, Name, key, took, requeueAfter);
    }

    private void OnFailure(ObjectKey key, ReconciliationResult<TEntity> result)
    {
        // An explicit requeue delay overrides the backoff.
        if (result.RequeueAfter is not { } delay)
        {
            Fail(key, result.ErrorMessage ?? "");
            return;
        }

        CountResult("error");
        _queue.AddAfter(key, delay, isUrgent: true);
        Log.ReconcileFailed(_logger, Name, key, delay, result.ErrorMessage ?? "");
    }

    private void Fail(ObjectKey key, string cause)
    {
        CountResult("error");
        Log.ReconcileFailed(_logger, Name, key, _queue.AddRateLimited(key), cause);
    }

    private void CountResult(string result)
    {
        _metrics.CountResult(Name, result);
        ReconcileSpan.SetResult(result);
    }
}
