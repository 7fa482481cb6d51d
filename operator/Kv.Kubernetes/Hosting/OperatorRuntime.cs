using k8s.Models;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.LeaderElection;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Reconciliation;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.Hosting;

/// <summary>Hosts the controllers of a process. The runtime starts the informers first. It starts the workers once the
/// caches are synced and this process is the leader, and it stops both in reverse order. Informers with the same
/// options are shared. If leadership is lost, <see cref="RunAsync"/> throws and the process exits.</summary>
public sealed class OperatorRuntime
{
    private readonly IKubernetesClient _client;
    private readonly OperatorSettings _settings;
    private readonly RuntimeMetrics _metrics;
    private readonly ILoggerFactory _loggers;
    private readonly TimeProvider _time;
    private readonly Jitter _jitter;
    private readonly Dictionary<(Type, string), object> _informers = [];
    private readonly List<RunningInformer> _running = [];
    private readonly List<IController> _controllers = [];
    private readonly TaskCompletionSource _working = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public OperatorRuntime(
        IKubernetesClient client,
        OperatorSettings settings,
        RuntimeMetrics metrics,
        ILoggerFactory loggers,
        TimeProvider? time = null,
        Jitter? jitter = null)
    {
        (_client, _settings, _metrics, _loggers) = (client, settings, metrics, loggers);
        _time = time ?? TimeProvider.System;
        _jitter = jitter ?? new Jitter(new Random());
        Ready.Add("caches", () => _running.Find(each => !each.Synced.IsCompleted) is { } empty
            ? $"the cache of {empty.Name} has not synced yet"
            : null);
        Live.Add("informers", () => _running.Find(each => each.SinceContact() > settings.SilenceMax) is { } silent
            ? $"the watch on {silent.Name} has received nothing for {silent.SinceContact()}"
            : null);
    }

    /// <summary>The checks for <c>/healthz</c>.</summary>
    public HealthChecks Live { get; } = new();

    /// <summary>The checks for <c>/readyz</c>.</summary>
    public HealthChecks Ready { get; } = new();

    /// <summary>Completes when the workers have started.</summary>
    public Task Working => _working.Task;

    /// <summary>Returns the shared informer for this kind and these options. Call only before the runtime starts.
    /// </summary>
    public Informer<TEntity> GetInformer<TEntity>(InformerOptions options)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string desired = string.Join(
            '|', [.. options.Namespaces, options.LabelSelector, options.FieldSelector, $"{options.MetadataOnly}"]);
        if (_informers.TryGetValue((typeof(TEntity), desired), out object? known))
            return (Informer<TEntity>)known;

        var logger = _loggers.CreateLogger("Kv.Kubernetes.Informers");
        var informer = new Informer<TEntity>(_client, options, _metrics, logger, _time, _jitter);
        _informers.Add((typeof(TEntity), desired), informer);
        _running.Add(new RunningInformer(
            informer.Name, informer.Synced, () => informer.SinceContact, informer.RunAsync));
        return informer;
    }

    /// <summary>Adds a controller for a kind. Call only before the runtime starts.</summary>
    public Controller<TEntity> AddController<TEntity>(
        IEntityController<TEntity> implementation,
        ControllerOptions options,
        Action<ControllerBuilder<TEntity>>? configure = null)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var builder = new ControllerBuilder<TEntity>(this);
        configure?.Invoke(builder);
        var informer = GetInformer<TEntity>(options.Informer);
        var reconciler = new Reconciler<TEntity>(_client, informer, implementation, builder.Finalizers);
        var logger = _loggers.CreateLogger("Kv.Kubernetes.Reconciliation");
        var controller = new Controller<TEntity>(options, reconciler, _metrics, logger, _time)
        {
            NeedsAttention = builder.NeedsAttention,
        };
        informer.OnChange(change =>
        {
            reconciler.Observe(change);
            if (builder.Matters(change))
                controller.OnChange(ObjectKey.Of(change.New), change);
        });
        builder.Connect(controller, informer);
        _controllers.Add(controller);
        return controller;
    }

    /// <summary>Runs the informers, the leader election and the controllers until the token is canceled.</summary>
    /// <param name="electionClient">A separate client, so that renewals of the lease do not queue behind other
    /// requests. It is null if leader election is off.</param>
    /// <exception cref="LeadershipLostException">Another replica may be the leader; this process must exit.
    /// </exception>
    /// <exception cref="TimeoutException">The caches did not sync in time.</exception>
    public async Task RunAsync(IKubernetesClient? electionClient, CancellationToken cancellationToken)
    {
        var elector = CreateElector(electionClient);
        using var informersStop = new CancellationTokenSource();
        var informers = Task.WhenAll(_running.Select(each => each.RunAsync(informersStop.Token)));
        try
        {
            await SyncAsync(informers, cancellationToken);
            if (elector is not null)
            {
                await LeadAsync(elector, informers, cancellationToken);
                return;
            }

            // Without leader election the process still reports itself as leader, so the same alerts work in both
            // modes.
            _metrics.LeaderElection.Set(_settings.Name, leads: true);
            await WorkAsync(election: null, informers, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The runtime was stopped during its startup, which is not an error.
        }
        finally
        {
            await informersStop.CancelAsync();
            await informers;
        }
    }

    private LeaderElector? CreateElector(IKubernetesClient? electionClient)
    {
        if (_settings.LeaderElection is not { } config)
            return null;
        var client = electionClient ?? throw new ArgumentNullException(nameof(electionClient));
        var logger = _loggers.CreateLogger("Kv.Kubernetes.LeaderElection");
        var elector = new LeaderElector(client, config, _metrics, logger, _time, _jitter);
        var turnMax = config.LeaseDuration + config.RenewDeadline;
        Live.Add("leader-election", () => elector.SinceAttempt > turnMax
            ? $"the leader election loop has not run for {elector.SinceAttempt}"
            : null);
        return elector;
    }

    private async Task SyncAsync(Task informers, CancellationToken cancellationToken)
    {
        var synced = Task.WhenAll(_running.Select(each => each.Synced));
        try
        {
            var first = await Task.WhenAny(synced, informers).WaitAsync(_settings.SyncMax, _time, cancellationToken);
            await first;
        }
        catch (TimeoutException)
        {
            var names = _running.Where(each => !each.Synced.IsCompleted).Select(each => each.Name);
            throw new TimeoutException(
                $"These caches did not sync within {_settings.SyncMax}: {string.Join(", ", names)}. " +
                "Check that the operator has permission to list these resources.");
        }
    }

    private async Task LeadAsync(LeaderElector elector, Task informers, CancellationToken cancellationToken)
    {
        try
        {
            await (await Task.WhenAny(elector.AcquireAsync(cancellationToken), informers));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            await ReleaseAsync(elector); // The cancelled request may have taken the Lease.
            return;
        }

        using var holdStop = new CancellationTokenSource();
        var election = elector.HoldAsync(holdStop.Token);
        try
        {
            await WorkAsync(election, informers, cancellationToken);
        }
        finally
        {
            await holdStop.CancelAsync();
            await election.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // reported by an earlier await
        }

        // All workers have stopped, so another replica may take over.
        await ReleaseAsync(elector);
    }

    private async Task ReleaseAsync(LeaderElector elector)
    {
        using var limit = new CancellationTokenSource(_settings.LeaderElection!.RequestMax, _time);
        await elector.ReleaseAsync(limit.Token);
    }

    /// <summary>Runs the workers until shutdown, loss of leadership, or the end of a required background task.
    /// </summary>
    private async Task WorkAsync(Task? election, Task informers, CancellationToken cancellationToken)
    {
        using var workersStop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var workers = Task.WhenAll(_controllers.Select(each => each.RunAsync(workersStop.Token)));
        _working.TrySetResult();
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registered = cancellationToken.Register(stopped.SetResult);
        List<Task> ends = [workers, informers, stopped.Task, .. election is null ? [] : new[] { election }];
        var first = await Task.WhenAny(ends);

        await workersStop.CancelAsync();
        try
        {
            await workers.WaitAsync(_settings.StopMax, _time, CancellationToken.None);
        }
        catch (TimeoutException)
        {
            var logger = _loggers.CreateLogger("Kv.Kubernetes.Hosting");
            Log.WorkersLeftBehind(
                logger, string.Join(", ", _controllers.Select(each => each.Name)), _settings.StopMax);
            throw;
        }

        await first; // rethrows the failure, if any
    }

    private sealed record RunningInformer(
        string Name,
        Task Synced,
        Func<TimeSpan> SinceContact,
        Func<CancellationToken, Task> RunAsync);
}
