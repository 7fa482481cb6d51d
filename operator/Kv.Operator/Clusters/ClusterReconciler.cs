using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Adoption;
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
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Preparing;
using Kv.Operator.Clusters.Preparing.ForMembers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters;

/// <summary>Moves a cluster one step towards its desired state: observe, plan, save the intent, act. Every reconcile
/// examines the whole cluster, regardless of its trigger. It plans from the caches first; if an action is needed, it
/// reads from the API server and plans again before acting.</summary>
public sealed class ClusterReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    IMemberClient calls,
    ICertificateManager trust,
    IClusterEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private readonly ConcurrentDictionary<string, ReconcileState> _states = new();
    private readonly LiveObjects _live = new(client);
    private readonly ClusterExecutor _executor = new(client, calls);
    private readonly SharedObjectsReconciler _sharedObjects = new(client);
    private readonly AuthorityKeeper _authority = new(client, cached);
    private readonly ClaimKeeper _claims = new(client);
    private readonly SpecCheck _spec = new(client, defaults);
    private readonly NodeZones _zones = new(client, clock) { Pace = defaults.Pace };

    /// <summary>The planner's timeouts. Tests shorten them.</summary>
    public PlanTimeouts Times { get; init; } = new();

    /// <summary>How often the members of a fully reconciled cluster are polled, unless there are many.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Replaces the finalizer where the operator's permissions allow it. If null, the finalizer is used.
    /// </summary>
    public DeletionWatch? Deletions { get; init; }

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    /// <exception cref="MemberCallException">The cluster rejected a call; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        _states.GetValueOrDefault($"{@namespace}/{name}")?.View = null;
        V1KvCluster? cluster = await cached.FindAsync(@namespace, name, cancellationToken);
        if (cluster is null)
        {
            _states.TryRemove($"{@namespace}/{name}", out _);
            return null;
        }

        // A new cluster must not resume from volumes that are about to be deleted.
        if (Deletions?.IsPending(cluster) == true)
            return Times.Recheck;
        if (!await IsCurrentAsync(cluster, cancellationToken))
            return null; // The watch has yet to report the deletion.
        ClusterAction action = await PassAsync(cached, cluster, cancellationToken);
        if (!action.IsPassive && cached is not LiveObjects)
        {
            RoutineWork.IsCurrent = false;
            V1KvCluster? live = await _live.FindAsync(@namespace, name, cancellationToken);
            if (live is null || live.Uid() != cluster.Uid())
                return null; // The watch has yet to report the deletion.
            action = await PassAsync(_live, live, cancellationToken);
        }

        return action switch
        {
            ClusterAction.Nothing => defaults.Pace.BetweenPolls(Heartbeat),
            ClusterAction.Blocked => Heartbeat,
            ClusterAction.Wait wait => PauseBeforeNext($"{@namespace}/{name}", wait),
            ClusterAction.RemoveFinalizer => null,
            _ => TimeSpan.FromMilliseconds(50), // observe the result and plan again
        };
    }

    /// <summary>A member that served this reconciler when it last looked; null if there was none.</summary>
    public MemberEndpoint? VoterOf(V1KvCluster cluster) => FindState(cluster)?.Voter;

    /// <summary>Whether this process has asked the cluster's members yet.</summary>
    public bool HasLookedAt(V1KvCluster cluster) => FindState(cluster)?.HasLooked == true;

    /// <summary>What the latest pass has seen; null if it failed before that.</summary>
    public PlanContext? ViewOf(V1KvCluster cluster) => FindState(cluster)?.View;

    public IReadOnlyList<ClusterSample> HistoryOf(V1KvCluster cluster) => FindState(cluster)?.History.Samples ?? [];

    public IReadOnlyList<Kvoperator.PrefixRow> PrefixesOf(V1KvCluster cluster) =>
        FindState(cluster)?.Usage.Largest ?? [];

    private ReconcileState? FindState(V1KvCluster cluster) =>
        _states.GetValueOrDefault($"{cluster.Namespace()}/{cluster.Name()}") is { } state && state.Uid == cluster.Uid()
            ? state
            : null;

    /// <summary>A cache may show a cluster's former object beside what a backup tool has restored for the next one.
    /// A pass would take all that for its own, so the API server is asked at first, and whenever the claims differ.
    /// </summary>
    private async Task<bool> IsCurrentAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        if (cached is LiveObjects)
            return true;
        (string @namespace, string name) = (cluster.Namespace() ?? "", cluster.Name());
        string[] claims =
            [.. (await cached.VolumesOfAsync(@namespace, name, cancellationToken)).Select(each => each.Uid())];
        ReconcileState state = MemoryOf(cluster);
        if (state.ConfirmedClaims?.SetEquals(claims) == true)
            return true;
        if ((await _live.FindAsync(@namespace, name, cancellationToken))?.Uid() != cluster.Uid())
            return false;
        state.ConfirmedClaims = [.. claims];
        return true;
    }

    private async Task<ClusterAction> PassAsync(
        IClusterObjects objects, V1KvCluster cluster, CancellationToken cancellationToken)
    {
        bool needsFinalizer =
            Deletions is null || await Deletions.NeedsFinalizersAsync(cluster.Namespace() ?? "", cancellationToken);
        if (!needsFinalizer && cluster.HasFinalizer(Names.Finalizer) && cluster.DeletionTimestamp() is null)
            cluster = await DropFinalizerAsync(cluster, cancellationToken);

        if (cluster.Status?.ObservedUid is { } writtenFor && writtenFor != cluster.Uid())
            cluster = await DiscardStatusAsync(cluster, cancellationToken);

        ReconcileState state = MemoryOf(cluster);
        (ClusterLayout layout, DesiredCluster desired) = await _spec.ReadAsync(cluster, Times, cancellationToken);
        DateTimeOffset? window =
            desired.Problem is null ? RolloutWindows.NextOpening(layout.Spec, clock.GetUtcNow()) : null;
        desired = desired with { NeedsFinalizer = needsFinalizer, NextWindow = window };
        (ClusterAction? problem, ClusterCertificates? certificates) =
            await PrepareAsync(objects, layout, desired, state, cancellationToken);

        // etcd's members stay for as long as a Service of the clients still leads to them.
        bool awaitsAliases = !state.AreAliasesKept && ServiceAliases.Of(layout).Count > 0;
        if (awaitsAliases)
            desired = desired with { IsAdoptionFinal = false };
        var observer = new ClusterObserver(objects, client, calls, _zones, clock);
        Observation observation = await observer.ObserveAsync(
            layout, desired, state, certificates ?? ClusterCertificates.None, cancellationToken);
        (state.Voter, state.HasLooked) = (observation.PreferredEndpoint(isOwn: true), true);
        state.History.Add(observation.Observed.Now, observation.Observed.Answers);
        if (calls is IMemberCalls anyCalls)
        {
            await state.Usage.KeepAsync(cluster, observation, anyCalls, events, cancellationToken);
            await LeaderPreferenceSender.SendAsync(cluster, observation, anyCalls, cancellationToken);
        }

        // Members that deny the operator access are not down, so this time must not count towards their replacement.
        bool isLockedOut = AccessReport.IsLockedOut(desired, observation);
        ClusterRecord record = isLockedOut
            ? observation.Observed.Record
            : RecordTimers.Refresh(desired, observation.Observed);
        ObservedCluster observed = observation.Observed with
        {
            Record = record,
            AreCertificatesReady = problem is null,
            RaisesQuota = desired.Problem is null && StatusReport.RaisesQuota(layout, observation),
            AwaitsAliases = awaitsAliases,
            AwaitedAuth = AwaitedAuthOf(layout),
        };
        observed = await state.Check.AddAsync(client, clock, layout, new(desired, observed), cancellationToken);
        state.View = new PlanContext(desired, observed);
        Step step =
            AccessReport.Add(PlanStep(desired, observed, problem, certificates is null), observation, isLockedOut);
        step = step with
        {
            AdoptionDelay = state.Adoption.Observe(state.View, step),
            IsProtected = await state.Protection.CheckAsync(client, cluster, observed.Now, cancellationToken),
        };

        if (!step.Action.IsPassive && objects is not LiveObjects)
            return step.Action;

        record = step.Action.RecordIntent(observed.Record, observed.Now);
        return await ActAsync(layout, observation with { Observed = observed }, record, state, step, cancellationToken);
    }

    private static string? AwaitedAuthOf(ClusterLayout layout)
    {
        KvAuthStatus? status = layout.Cluster.Status?.Auth;
        string cause = status?.Message is { } message ? $" ({message.TrimEnd('.')})" : "";
        return layout.Spec.Auth?.Enabled is { } isOn && status?.Enabled != isOn
            ? $"authentication to be {(isOn ? "on" : "off")}{cause}"
            : null;
    }

    /// <summary>Earlier versions of the operator put the finalizer on every cluster.</summary>
    private async Task<V1KvCluster> DropFinalizerAsync(V1KvCluster cluster, CancellationToken cancellationToken)
    {
        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Metadata.Finalizers!.Remove(Names.Finalizer);
        try
        {
            return await client.PatchAsync(cluster, changed, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return cluster; // The finalizer still works, and the cluster must still be maintained.
        }
    }

    /// <summary>A status that was restored with its object describes the original. It is rebuilt from the claims.
    /// </summary>
    private Task<V1KvCluster> DiscardStatusAsync(V1KvCluster cluster, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(
            client, cluster, changed => changed.Status = new() { ObservedUid = cluster.Uid() }, cancellationToken);

    /// <summary>Saves the intent in the status, then carries out the action.</summary>
    private async Task<ClusterAction> ActAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterRecord record,
        ReconcileState state,
        Step step,
        CancellationToken cancellationToken)
    {
        // If the API server rejected this action last time, retry it before reporting it. Otherwise the status would
        // alternate between in progress and blocked.
        bool wasRefused = state.WasRefused(step.Action);
        if (!wasRefused)
        {
            layout = await ReportAsync(layout, observation, record, step, cancellationToken);
            PublishEvent(layout.Cluster, state, step);
        }

        try
        {
            if (!step.Action.IsPassive)
            {
                await _executor.DoAsync(layout, observation, state, step.Action, cancellationToken);
                state.Adoption.Refusal = null;
                ReconcileSpan.AddEvent(EventReasons.Of(step.Action), EventText.Of(step.Action));
                ClusterRecord concluded = step.Action.RecordResult(record, observation.Observed.Now);
                if (wasRefused || !ReferenceEquals(concluded, record))
                    await ReportAsync(layout, observation, concluded, step, cancellationToken);
            }

            state.ForgetRefusal(step.Action);
            return step.Action;
        }
        catch (MemberCallException exception)
        {
            state.Adoption.Refusal = exception.Message;
            throw;
        }
        catch (KubernetesException exception)
            when (exception.IsRefusal && step.Action is ClusterAction.GrowVolume resize)
        {
            // The plan reports this error once it has nothing else to do.
            state.RefusedResize = (resize.Bytes, exception.Status.Message ?? "", clock.GetTimestamp());
            return step.Action;
        }
        catch (KubernetesException exception) when (
            exception.IsForbidden && step.Action is ClusterAction.RestartPod { RollsTo.Length: > 0 } restart)
        {
            state.RefusedRollout = new RefusedRollout(restart, BlockOf(exception).Why, observation.Observed.Now);
            return step.Action;
        }
        catch (Exception exception) when (exception is KubernetesException { IsRefusal: true } or BlockedException)
        {
            state.Refused = step.Action;
            if (step.Action is ClusterAction.CreatePod create && exception is KubernetesException api &&
                TemplateRules.HasOtherTemplate(state.View!, create.Member))
            {
                // A quota refuses briefly after each deletion, and says nothing about the settings.
                bool wouldSpecCure = !api.IsOverQuota &&
                    await _executor.AdmitsSpecAsync(layout, observation, create.Member, cancellationToken);
                record = TemplateRules.OnRefusal(state.View!, create.Member, api.Status.Message ?? "", wouldSpecCure);
            }

            step = BlockedBy(step.Desired, BlockOf(exception)) with { IsProtected = step.IsProtected };
            layout = await ReportAsync(layout, observation, record, step, cancellationToken);
            PublishEvent(layout.Cluster, state, step);
            return step.Action;
        }
    }

    private static ClusterAction.Blocked BlockOf(Exception refused) => refused is BlockedException problem
        ? new(problem.BlockReason, problem.Message)
        : BlockOf((KubernetesException)refused);

    /// <summary>An invalid object implies an invalid spec. A forbidden object may be allowed later.</summary>
    private static ClusterAction.Blocked BlockOf(KubernetesException refused) => new(
        refused.IsForbidden || refused.IsServerFault ? BlockReason.NotAllowed : BlockReason.InvalidSpec,
        $"The API server rejected an object of this cluster: {refused.Status.Message}");

    private static Step BlockedBy(DesiredCluster desired, ClusterAction problem) => problem switch
    {
        ClusterAction.Blocked { BlockReason: BlockReason.InvalidSpec } =>
            new Step(desired with { Problem = problem.Why }, ProgressReason.InvalidSpec, problem),
        ClusterAction.Wait => new Step(desired, ProgressReason.Forming, problem),
        _ => new Step(desired, ProgressReason.ForeignObject, problem),
    };

    /// <summary>Plans the next step. A problem with a Service or certificate blocks a new cluster. An existing cluster
    /// is still maintained, and the problem is reported when there is nothing else to do.</summary>
    /// <param name="isBlind">Whether missing certificates prevented querying the members. If so, that problem is
    /// reported instead of a wait.</param>
    private static Step PlanStep(
        DesiredCluster desired, ObservedCluster observed, ClusterAction? problem, bool isBlind)
    {
        if (problem is not null && observed.Record.ClusterId == 0)
            return BlockedBy(desired, problem);
        (PlanRule rule, ClusterAction action) = ClusterPlan.Explain(desired, observed);
        if (problem is null)
            return new Step(desired, rule.Reason, action) { IsLastResort = ClusterPlan.IsLastResort(rule) };

        Step blocked = BlockedBy(desired, problem);
        bool isIdle = action is ClusterAction.Nothing || ClusterPlan.IsLastResort(rule) ||
            (action.IsPassive && (isBlind || rule.Reason == ProgressReason.SwitchingTls));
        return isIdle
            ? blocked
            : new Step(blocked.Desired, rule.Reason, action) { Beside = problem as ClusterAction.Blocked };
    }

    private static bool IsTouched(DesiredCluster desired) =>
        desired is { IsDeleting: false, IsPaused: false, Problem: null };

    /// <summary>Reconciles Services and certificates before anything that needs them.</summary>
    /// <returns>The problem that blocks them, if any, and the certificates, or null if none are available for querying
    /// members.</returns>
    private async Task<(ClusterAction? BlockReason, ClusterCertificates? Certificates)> PrepareAsync(
        IClusterObjects objects,
        ClusterLayout layout,
        DesiredCluster desired,
        ReconcileState state,
        CancellationToken cancellationToken)
    {
        if (desired.IsDeleting)
            return (null, ClusterCertificates.None); // members are not queried during deletion

        ClusterCertificates? certificates = null;
        async Task ReadTrustAsync(bool mayChange) =>
            certificates = await trust.PrepareAsync(layout, mayChange, cancellationToken);
        bool isTouched = IsTouched(desired);
        await _claims.KeepAsync(objects, layout, state, cancellationToken);
        if (isTouched)
            await _authority.KeepAsync(layout, state, cancellationToken);
        ClusterAction? ofTrust = await BlockOfAsync(
            layout, () => isTouched
                ? AdoptingAsync(layout, () => ReadTrustAsync(true), cancellationToken)
                : ReadTrustAsync(false));
        if (!isTouched)
            return (null, certificates);

        // If the certificates cannot be updated, keep using the existing ones.
        if (ofTrust is not null)
            await BlockOfAsync(layout, () => ReadTrustAsync(mayChange: false));
        int voters = layout.Cluster.Status?.Members?.Count(member => member.Role is "Leader" or "Voter") ?? 0;
        Task KeepObjectsAsync() => _sharedObjects.KeepAsync(objects, layout, state, voters, cancellationToken);
        ClusterAction? ofObjects =
            await BlockOfAsync(layout, () => AdoptingAsync(layout, KeepObjectsAsync, cancellationToken));
        return (ofTrust ?? ofObjects, certificates);
    }

    /// <summary>Runs a preparation step. If restored objects are in its way, adopts them and runs it again.</summary>
    private async Task AdoptingAsync(ClusterLayout layout, Func<Task> prepare, CancellationToken cancellationToken)
    {
        try
        {
            await prepare();
        }
        catch (BlockedException exception) when (exception.BlockReason == BlockReason.ForeignObject)
        {
            IReadOnlyList<string> adopted =
                await new RestoredObjectKeeper(client).AdoptAsync(layout, cancellationToken);
            if (adopted.Count == 0)
                throw;
            string text = $"Adopted restored objects: {string.Join(", ", adopted)}.";
            events.Publish(layout.Cluster, isWarning: false, EventReasons.AdoptObjects, text);
            await prepare();
        }
    }

    /// <summary>Runs a preparation step and returns the problem that blocked it, if any.</summary>
    private async Task<ClusterAction?> BlockOfAsync(ClusterLayout layout, Func<Task> prepare)
    {
        try
        {
            await prepare();
            return null;
        }
        catch (BlockedException exception)
        {
            return new ClusterAction.Blocked(exception.BlockReason, exception.Message);
        }
        catch (CertificatePendingException exception)
        {
            return new ClusterAction.Wait(exception.Message, Times.Recheck);
        }
        catch (KubernetesException exception) when (
            exception.IsRefusal || (exception.IsServerFault && layout.Cluster.Status?.ClusterId is not null))
        {
            return BlockOf(exception); // a server fault may be a lasting webhook failure
        }
    }

    /// <summary>Writes the status if it changed. It contains the intent, so it must be written before the action. A
    /// write conflict ends this reconcile.</summary>
    private async Task<ClusterLayout> ReportAsync(
        ClusterLayout layout,
        Observation observation,
        ClusterRecord record,
        Step step,
        CancellationToken cancellationToken)
    {
        KvClusterStatus status = StatusReport.Make(layout, observation, record, step);
        V1KvCluster written =
            await StatusWriter.SaveAsync(client, layout.Cluster, changed => changed.Status = status, cancellationToken);
        if (written == layout.Cluster)
            return layout;
        if (status.AuthorityRotation != layout.Cluster.Status?.AuthorityRotation)
        {
            string text = status.AuthorityRotation ?? "The CA rotation is complete. The old CA is no longer trusted.";
            events.Publish(written, isWarning: false, EventReasons.RotateAuthority, text);
        }

        if (OpenMessageOf(status) is { } open && OpenMessageOf(layout.Cluster.Status) is null)
            events.Publish(written, isWarning: true, EventReasons.Open, open);
        AccessConditions.Publish(layout.Cluster.Status, written, events);
        RepairEvents.Publish(layout.Cluster.Status, written, events);
        return new ClusterLayout(written, defaults) { Spec = layout.Spec };
    }

    private static string? OpenMessageOf(KvClusterStatus? status) =>
        status?.Conditions?.FirstOrDefault(each => each is { Type: "Open", Status: "True" })?.Message;

    private void PublishEvent(V1KvCluster cluster, ReconcileState state, Step step)
    {
        bool isSilent = step.Action is ClusterAction.Nothing or ClusterAction.Wait;
        string reason = EventReasons.Of(step.Action);
        string text = EventText.Of(step.Action);
        if (isSilent || state.LastEvent == (reason, text))
            return;

        state.LastEvent = (reason, text);
        if (EventReasons.IsRoutine(step.Action))
            events.LogStep(cluster, reason, text);
        else
            events.Publish(cluster, step.Action is ClusterAction.Blocked, reason, text);
    }

    private TimeSpan PauseBeforeNext(string key, ClusterAction.Wait wait) =>
        _states.TryGetValue(key, out ReconcileState? state)
            ? state.PauseBeforeNext(wait.Why, wait.Recheck)
            : wait.Recheck;

    /// <summary>A KvCluster that is recreated under the same name starts with fresh state.</summary>
    private ReconcileState MemoryOf(V1KvCluster cluster)
    {
        string key = $"{cluster.Namespace()}/{cluster.Name()}";
        return _states.AddOrUpdate(
            key,
            _ => new ReconcileState { Uid = cluster.Uid() },
            (_, known) => known.Uid == cluster.Uid() ? known : new ReconcileState { Uid = cluster.Uid() });
    }
}
