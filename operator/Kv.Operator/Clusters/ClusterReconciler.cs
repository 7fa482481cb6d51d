using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing;
using Kv.Operator.Clusters.Observing.Nodes;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Observing.Trends;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Preparing;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters;

/// <summary>Moves a cluster one step towards its desired state. Every reconcile examines the whole cluster, whatever
/// has triggered it. The first pass of a reconcile reads from the caches. If that pass plans an action, a second pass
/// reads from the API server, and only that second pass acts.</summary>
public sealed class ClusterReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    IMemberClient calls,
    ICertificateManager trust,
    IClusterEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    /// <summary>The delay before the reconcile that observes the result of an action and plans the next action.
    /// </summary>
    private static readonly TimeSpan DelayAfterAction = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, ReconcileState> _states = new();
    private readonly LiveObjects _live = new(client);
    private readonly NodeZones _zones = new(client, clock) { Pace = defaults.Pace };
    private readonly ClusterPreparer _preparer = new(client, cached, trust, events, defaults, clock);
    private readonly MemberPreparer _memberPreparer = new(client, calls, events, clock);
    private readonly StatusRecorder _recorder = new(client, events, defaults);
    private readonly ActionRunner _runner = new(client, calls, new StatusRecorder(client, events, defaults), clock);

    /// <summary>The planner's timeouts. Tests shorten them.</summary>
    public PlanTimeouts Times { get; init; } = new();

    /// <summary>The interval at which the operator polls the members of a cluster that needs no action. An operator
    /// with many clusters lengthens this interval (<see cref="FleetPace"/>).</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Cleans up after deleted clusters without a finalizer, where the operator's permissions allow that. If
    /// this property is null, every cluster gets a finalizer.</summary>
    public DeletionWatch? Deletions { get; init; }

    /// <summary>Returns what a cluster's KvSnapshots and KvUsers add to its status, without making a request.</summary>
    public Func<V1KvCluster, RelatedState> Related { get; set; } = _ => RelatedState.None;

    /// <summary>Moves one KvCluster a step towards its spec. A first pass plans from the operator's caches. If it
    /// chooses an action that changes something, a second pass reads from the API server, plans again and acts, because
    /// the caches may be stale.</summary>
    /// <returns>The delay before the next reconcile; null if the cluster needs no further reconcile.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    /// <exception cref="MemberCallException">The cluster rejected a call; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        string key = KeyOf(@namespace, name);

        // Other controllers read the state from which the last pass planned (View). It is cleared first, so that they
        // do not act on an old state if this reconcile fails.
        _states.GetValueOrDefault(key)?.View = null;
        V1KvCluster? cluster = await cached.FindAsync(@namespace, name, cancellationToken);
        if (cluster is null)
        {
            _states.TryRemove(key, out _);
            return null;
        }

        // While the cleanup after a deleted cluster of the same name is pending, this cluster waits. Otherwise it would
        // resume from volumes that are about to be deleted.
        if (Deletions?.IsPending(cluster) == true)
            return Times.Recheck;
        if (!await StillExistsAsync(cluster, cancellationToken))
            return null; // The watch will report the deletion of the KvCluster, and that triggers a reconcile.

        ClusterAction action = await PassAsync(cached, cluster, cancellationToken);
        if (NeedsLivePass(action, cached))
        {
            RoutineWork.IsCurrent = false; // The API requests of an action go before those of routine polling.
            V1KvCluster? live = await _live.FindAsync(@namespace, name, cancellationToken);
            if (live is null || live.Uid() != cluster.Uid())
                return null; // The watch will report the deletion of the KvCluster, and that triggers a reconcile.
            action = await PassAsync(_live, live, cancellationToken);
        }

        return DelayAfter(action, key);
    }

    /// <summary>Returns the endpoint of a member that reached a quorum in the cluster's latest observation, or null if
    /// no member did.</summary>
    public MemberEndpoint? VoterOf(V1KvCluster cluster) => FindState(cluster)?.Voter;

    /// <summary>Whether this operator process has observed the cluster at least once since the process started.
    /// </summary>
    public bool HasLookedAt(V1KvCluster cluster) => FindState(cluster)?.HasLooked == true;

    /// <summary>Returns the desired and observed state from which the cluster's latest pass has planned. The result is
    /// null if that pass is still running or has failed before it could plan.</summary>
    public PlanContext? ViewOf(V1KvCluster cluster) => FindState(cluster)?.View;

    public IReadOnlyList<ClusterSample> HistoryOf(V1KvCluster cluster) => FindState(cluster)?.History.Samples ?? [];

    public IReadOnlyList<Kvoperator.PrefixRow> PrefixesOf(V1KvCluster cluster) =>
        FindState(cluster)?.PrefixQuotas.Largest ?? [];

    /// <summary>Runs one reconcile pass over a cluster. A pass takes at most one planned action.</summary>
    /// <returns>The action that the pass has planned, or the problem that blocked that action.</returns>
    private async Task<ClusterAction> PassAsync(IClusterObjects objects, V1KvCluster cluster, CancellationToken token)
    {
        ReconcileState state = GetOrCreateState(cluster);

        // 1. Prepare: keep what the members depend on, such as Services and certificates. These writes are safe to
        // repeat, so they need no plan. If one is refused, the pass goes on, because the members may still need
        // repairs.
        Preparation preparation = await _preparer.PrepareAsync(objects, cluster, state, Times, Deletions, token);

        // 2. Observe: read the pods and volumes, and ask each member for its state. This step changes nothing.
        var observer = new ClusterObserver(objects, client, calls, _zones, clock);
        Observation observation = await observer.ObserveAsync(preparation, state, token);
        RelatedState related = Related(cluster);
        observation = observation.With(related.Problems) with { NewestSnapshot = related.NewestSnapshot };

        // The rest of step 1 has to wait until here, because its writes depend on what the members have answered.
        observation = await _memberPreparer.PrepareAsync(preparation, observation, state, token);

        // 3. Plan: choose one action. This step makes no request.
        PlannedPass pass = Plan(preparation, observation, state);
        if (NeedsLivePass(pass.Step.Action, objects))
            return pass.Step.Action;

        // 4. Record the intent in the status before acting, so that the next pass can finish the action after a crash.
        pass = await _recorder.RecordIntentAsync(pass, state.Recording, token);

        // 5. Act, and record the result or the refusal of the action.
        return await _runner.RunAsync(pass, state, token);
    }

    /// <summary>Chooses the action of a reconcile pass from what the pass has prepared and observed, without making any
    /// request. The result also has the record that must be saved before the action runs. The planner's input is kept
    /// in the cluster's in-memory state, where later steps and other controllers read it.</summary>
    private static PlannedPass Plan(Preparation preparation, Observation observation, ReconcileState state)
    {
        state.View = new PlanContext(preparation.Desired, observation.Observed);
        var problems = new PassProblems
        {
            OfPreparation = preparation.Problem,
            LacksCertificates = preparation.Certificates is null,
            Denial = observation.Denial,
            IsLockedOut = observation.IsLockedOut,
        };
        Step step = StepChooser.Choose(preparation.Desired, observation.Observed, problems);

        // If the operator is taking over a running etcd cluster and that has stalled, the status explains why.
        step = step with { AdoptionDelay = state.Adoption.Observe(state.View, step) };

        ClusterRecord intent = step.Action.RecordIntent(observation.Observed.Record, observation.Observed.Now);
        return new PlannedPass(preparation.Layout, observation, step, intent)
        {
            RetriesRefusedAction = state.WasRefused(step.Action, state.View),
        };
    }

    /// <summary>Whether the pass must be repeated with objects from the API server before the action may run. A cache
    /// may be stale, so it is only good enough for the decision to change nothing.</summary>
    private static bool NeedsLivePass(ClusterAction action, IClusterObjects readFrom) =>
        !action.IsPassive && readFrom is not LiveObjects;

    /// <summary>Returns how long to wait before the next reconcile, or null if the cluster is deleted and needs none. A
    /// healthy or blocked cluster is polled slowly, a wait is checked at growing intervals, and a change is followed up
    /// almost at once.</summary>
    /// <param name="key">The namespace and name under which the cluster's in-memory state is kept.</param>
    private TimeSpan? DelayAfter(ClusterAction action, string key) => action switch
    {
        ClusterAction.Nothing => defaults.Pace.BetweenPolls(Heartbeat),
        ClusterAction.Blocked when _states.GetValueOrDefault(key)?.MayHaveOtherWork == true => DelayAfterAction,
        ClusterAction.Blocked => Heartbeat,
        ClusterAction.Wait wait =>
            _states.GetValueOrDefault(key)?.PauseBeforeNext(wait.Why, wait.Recheck) ?? wait.Recheck,
        ClusterAction.RemoveFinalizer => null,
        _ => DelayAfterAction,
    };

    /// <summary>Whether the API server still has the cached KvCluster. A stale cache may show a deleted KvCluster
    /// beside the claims that a backup tool has restored for its successor, and a pass would take those claims for the
    /// deleted cluster's. So the API server is asked before the first pass, and whenever the set of claims changes.
    /// </summary>
    private async Task<bool> StillExistsAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        if (cached is LiveObjects)
            return true;

        string @namespace = cluster.Namespace() ?? "";
        IReadOnlyList<V1PersistentVolumeClaim> claims =
            await cached.VolumesOfAsync(@namespace, cluster.Name(), cancellationToken);
        HashSet<string> claimUids = [.. claims.Select(claim => claim.Uid())];
        ReconcileState state = GetOrCreateState(cluster);
        if (state.ConfirmedClaims?.SetEquals(claimUids) == true)
            return true;

        V1KvCluster? live = await _live.FindAsync(@namespace, cluster.Name(), cancellationToken);
        if (live?.Uid() != cluster.Uid())
            return false;
        state.ConfirmedClaims = claimUids;
        return true;
    }

    private ReconcileState? FindState(V1KvCluster cluster)
    {
        ReconcileState? state = _states.GetValueOrDefault(KeyOf(cluster.Namespace(), cluster.Name()));
        return state?.Uid == cluster.Uid() ? state : null;
    }

    /// <summary>Returns what this process remembers about a cluster. A KvCluster that was deleted and created again
    /// under the same name has a new UID, and starts with an empty state.</summary>
    private ReconcileState GetOrCreateState(V1KvCluster cluster) => _states.AddOrUpdate(
        KeyOf(cluster.Namespace(), cluster.Name()),
        _ => new ReconcileState { Uid = cluster.Uid() },
        (_, known) => known.Uid == cluster.Uid() ? known : new ReconcileState { Uid = cluster.Uid() });

    private static string KeyOf(string @namespace, string name) => $"{@namespace}/{name}";
}
