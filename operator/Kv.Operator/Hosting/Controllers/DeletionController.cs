using System.Diagnostics.CodeAnalysis;
using k8s.Models;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Deletion;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Resources.Jobs;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>Connects the <see cref="DeletionWatch"/>, which cleans up after deleted objects without a finalizer, to the
/// controller runtime. This class reports the deletions of clusters and snapshots while this replica is the leader,
/// retries their cleanup, and follows the Jobs that delete snapshot files.</summary>
internal sealed class DeletionController : IEntityController<V1Job>, IAsyncDisposable
{
    private static readonly TimeSpan ShutdownGrace = TimeSpan.FromSeconds(2);

    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(250));
    private readonly CancellationTokenSource _stop = new();
    private readonly DeletionWatch _deletions;
    private readonly Task _running;

    /// <summary>Starts the cleanup after clusters and snapshots that are deleted without a finalizer. It subscribes to
    /// their changes, registers this object as the controller of the Jobs that delete snapshot files, and starts the
    /// loop that works through the pending cleanups.</summary>
    public DeletionController(
        OperatorRuntime runtime, DeletionWatch deletions, IOptions<OperatorOptions> settings, ILogger logger)
    {
        _deletions = deletions;
        var followed = new InformerOptions { Namespaces = settings.Value.Namespaces };
        ReportChangesOf<V1KvCluster>(runtime, followed);
        ReportChangesOf<V1KvSnapshot>(runtime, followed);
        var options = new ControllerOptions
        {
            Name = "snapshotdeletion",
            Informer = followed with { LabelSelector = ToolJob.Label },
        };
        runtime.AddController(this, options, builder => builder.Filter(ChangeFilters.Any));
        _running = RunAsync(logger);
    }

    public async Task<ReconciliationResult<V1Job>> ReconcileAsync(V1Job entity, CancellationToken cancellationToken) =>
        ReconciliationResult<V1Job>.Success(entity, await _deletions.Snapshots.FollowAsync(entity, cancellationToken));

    public Task<ReconciliationResult<V1Job>> DeletedAsync(V1Job entity, CancellationToken cancellationToken) =>
        Task.FromResult(ReconciliationResult<V1Job>.Success(entity));

    /// <summary>Makes a last attempt at the pending cleanups before the process stops, because the next leader does not
    /// know of these deletions. The attempt is safe without the leader lease, because a cleanup touches only objects
    /// that still belong to the deleted owner.</summary>
    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        _stop.CancelAfter(ShutdownGrace);
        await _running;
        _stop.Dispose();
    }

    /// <summary>Passes each change of the given kind of object to the code that cleans up after deletions, but only
    /// while this replica of the operator is the leader.</summary>
    private void ReportChangesOf<TEntity>(OperatorRuntime runtime, InformerOptions options)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        runtime.GetInformer<TEntity>(options).OnChange(change =>
        {
            bool isLeader = runtime.Working.IsCompleted;
            if (isLeader)
                _deletions.Observe(change);
        });

    /// <summary>Works through the pending cleanups after deleted clusters and snapshots, four times a second. A failure
    /// is logged, and tried again. When the timer is disposed at shutdown, the loop makes one last attempt.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The top of a reconcile: a failure is logged and retried.")]
    private async Task RunAsync(ILogger logger)
    {
        bool isRunning = true;
        while (isRunning)
        {
            isRunning = await _timer.WaitForNextTickAsync();
            try
            {
                await _deletions.AdvanceAsync(_stop.Token);
            }
            catch (Exception exception)
            {
                Log.CleanupFailed(logger, exception.Message);
            }
        }
    }
}
