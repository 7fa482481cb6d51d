using System.Collections.Concurrent;
using System.Net;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Brings one cluster a step nearer to what is wanted: look, plan, write down, do. Called with a name and
/// nothing else, it looks at the whole whatever woke it. It looks at caches first; only when there is something to do
/// does it look at the API itself, plan again, and act on that.</summary>
public sealed class ClusterReconciler(
    IKubernetesClient client,
    IClusterObjects cached,
    IMemberCalls calls,
    IClusterTrust trust,
    IClusterEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private readonly ConcurrentDictionary<string, ClusterMemory> _memories = new();
    private readonly LiveObjects _live = new(client);
    private readonly ClusterHands _hands = new(client, calls);
    private readonly SharedObjectsKeeper _keeper = new(client);
    private readonly AuthorityKeeper _authority = new(client, cached);
    private readonly NodeZones _zones = new(client, clock);

    /// <summary>How patient plans are; tests are less so.</summary>
    public PlanTimes Times { get; init; } = new();

    /// <summary>How often members of a cluster that is as wanted are asked how they are.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Replaces the finalizer where the operator's permissions allow it. If null, the finalizer is used.
    /// </summary>
    public DeletionWatch? Deletions { get; init; }

    /// <returns>When to look again though nothing is heard; null for never.</returns>
    /// <exception cref="KubernetesException">The API refused something; to be tried again later.</exception>
    /// <exception cref="MemberCallException">The cluster refused something; to be tried again later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken stop)
    {
        V1KvCluster? cluster = await cached.FindAsync(@namespace, name, stop);
        if (cluster is null)
        {
            _memories.TryRemove($"{@namespace}/{name}", out _);
            return null;
        }

        // A new cluster must not resume from volumes that are about to be deleted.
        if (Deletions?.IsPending(cluster) == true)
            return Times.Recheck;
        ClusterAction action = await PassAsync(cached, cluster, stop);
        if (!action.IsPassive && cached is not LiveObjects)
        {
            V1KvCluster? live = await _live.FindAsync(@namespace, name, stop);
            if (live is null || live.Uid() != cluster.Uid())
                return null; // The watch has yet to report the deletion.
            action = await PassAsync(_live, live, stop);
        }

        return action switch
        {
            ClusterAction.Nothing or ClusterAction.Blocked => Heartbeat,
            ClusterAction.Wait wait => PauseBeforeNext($"{@namespace}/{name}", wait),
            ClusterAction.LetGo => null,
            _ => TimeSpan.FromMilliseconds(50), // to see what came of it, and plan anew
        };
    }

    private async Task<ClusterAction> PassAsync(IClusterObjects objects, V1KvCluster cluster, CancellationToken stop)
    {
        bool mayAct = objects is LiveObjects;
        bool needsFinalizer =
            Deletions is null || await Deletions.NeedsFinalizersAsync(cluster.Namespace() ?? "", stop);
        if (!needsFinalizer && cluster.HasFinalizer(Names.Finalizer) && cluster.DeletionTimestamp() is null)
            cluster = await DropFinalizerAsync(cluster, stop);

        ClusterMemory memory = MemoryOf(cluster);
        var layout = new ClusterLayout(cluster, defaults);
        WantedCluster wanted = WantedReader.Read(layout, Times) with { NeedsFinalizer = needsFinalizer };
        (ClusterAction? obstacle, ClusterCertificates? certificates) =
            await PrepareAsync(objects, layout, wanted, memory, stop);
        var observer = new ClusterObserver(objects, client, calls, _zones, clock);
        Observation seen = await observer.ObserveAsync(
            layout, wanted, memory, certificates ?? ClusterCertificates.None, stop);

        // Members that refuse the operator are not silent: that time must not count towards their replacement.
        bool isLockedOut = AccessReport.IsLockedOut(wanted, seen);
        ClusterRecord record = isLockedOut ? seen.Found.Record : RecordTimers.Refresh(wanted, seen.Found);
        FoundCluster found = seen.Found with { Record = record };
        Step step = AccessReport.Add(PlanStep(wanted, found, obstacle, certificates is null), seen, isLockedOut);
        step = step with { AdoptionDelay = memory.Adoption.Observe(new Scene(wanted, found), step) };

        if (!step.Action.IsPassive && !mayAct)
            return step.Action;

        record = step.Action.Intend(record, found.Now);
        return await ActAsync(layout, seen with { Found = found }, record, memory, step, stop);
    }

    /// <summary>Earlier versions of the operator put the finalizer on every cluster.</summary>
    private async Task<V1KvCluster> DropFinalizerAsync(V1KvCluster cluster, CancellationToken stop)
    {
        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Metadata.Finalizers!.Remove(Names.Finalizer);
        try
        {
            return await client.UpdateAsync(changed, stop);
        }
        catch (KubernetesException refused) when (IsRefusal(refused))
        {
            return cluster; // The finalizer still works, and the cluster must still be maintained.
        }
    }

    /// <summary>Writes down what is intended, and does it.</summary>
    private async Task<ClusterAction> ActAsync(
        ClusterLayout layout,
        Observation seen,
        ClusterRecord record,
        ClusterMemory memory,
        Step step,
        CancellationToken stop)
    {
        // What the API has refused just so is tried again before it is told: else the status would say by turns that
        // it is being done and that it cannot be.
        bool isOfObject = step.Action is ClusterAction.CreatePod or ClusterAction.CreateVolume
            or ClusterAction.TakeSnapshot or ClusterAction.RestartPod;
        bool wasRefused = (isOfObject && memory.Refused == step.Action) ||
            (step.Action is ClusterAction.GrowVolume grow && memory.RefusedResize?.Bytes == grow.Bytes);
        if (!wasRefused)
        {
            layout = await ReportAsync(layout, seen, record, step, stop);
            Tell(layout.Cluster, memory, step);
        }

        try
        {
            if (!step.Action.IsPassive)
            {
                await _hands.DoAsync(layout, seen, memory, step.Action, stop);
                memory.Adoption.Refusal = null;
                ReconcileSpan.AddEvent(EventReasons.Of(step.Action), EventText.Of(step.Action));
                ClusterRecord concluded = step.Action.Conclude(record, seen.Found.Now);
                if (!ReferenceEquals(concluded, record))
                    await ReportAsync(layout, seen, concluded, step, stop);
            }

            memory.Refused = null;
            if (step.Action is ClusterAction.GrowVolume)
                memory.RefusedResize = null;
            return step.Action;
        }
        catch (MemberCallException refused)
        {
            memory.Adoption.Refusal = refused.Message;
            throw;
        }
        catch (KubernetesException refused) when (IsRefusal(refused) && step.Action is ClusterAction.GrowVolume resize)
        {
            // Told by the plan, once it has nothing else to do.
            memory.RefusedResize = (resize.Bytes, refused.Status.Message ?? "", clock.GetTimestamp());
            return step.Action;
        }
        catch (KubernetesException refused) when (IsRefusal(refused))
        {
            memory.Refused = step.Action;
            step = BlockedBy(step.Wanted, BlockOf(refused));
            layout = await ReportAsync(layout, seen, record, step, stop);
            Tell(layout.Cluster, memory, step);
            return step.Action;
        }
    }

    /// <summary>Whether the API does not take an object, and will not take the same another time.</summary>
    private static bool IsRefusal(KubernetesException failure) =>
        failure.IsInvalid || failure.IsForbidden || failure.Code == HttpStatusCode.BadRequest;

    /// <summary>An object that is wrong was made from a specification that is; one that is not allowed may be allowed
    /// later.</summary>
    private static ClusterAction.Blocked BlockOf(KubernetesException refused) => new(
        refused.IsForbidden || refused.IsServerFault ? Obstacle.NotAllowed : Obstacle.InvalidSpec,
        $"The API server rejected an object of this cluster: {refused.Status.Message}");

    private static Step BlockedBy(WantedCluster wanted, ClusterAction obstacle) => obstacle switch
    {
        ClusterAction.Blocked { Obstacle: Obstacle.InvalidSpec } =>
            new Step(wanted with { Problem = obstacle.Why }, "specification", obstacle),
        ClusterAction.Wait => new Step(wanted, "bootstrap", obstacle),
        _ => new Step(wanted, "foreign objects", obstacle),
    };

    /// <summary>What is in the way of a Service or a certificate keeps a cluster from being formed. One that has been
    /// is kept alive all the same, and the obstacle is what there is to say when there is nothing to do.</summary>
    /// <param name="isBlind">Whether members could not be asked for want of certificates: then what there is to wait
    /// for is the obstacle.</param>
    private static Step PlanStep(WantedCluster wanted, FoundCluster found, ClusterAction? obstacle, bool isBlind)
    {
        if (obstacle is not null && found.Record.ClusterId == 0)
            return BlockedBy(wanted, obstacle);
        (string rule, ClusterAction action) = ClusterPlan.Explain(wanted, found);
        if (obstacle is null)
            return new Step(wanted, rule, action);

        Step blocked = BlockedBy(wanted, obstacle);
        bool isIdle = action is ClusterAction.Nothing || (isBlind && action.IsPassive);
        return isIdle
            ? blocked
            : new Step(blocked.Wanted, rule, action) { Beside = obstacle as ClusterAction.Blocked };
    }

    private static bool IsTouched(WantedCluster wanted) =>
        wanted is { IsDeleting: false, IsPaused: false, Problem: null };

    /// <summary>Services and certificates, before anything that needs them.</summary>
    /// <returns>What is in the way, if anything of them is to be made at all; and the certificates, or null if there
    /// are none to ask members with.</returns>
    private async Task<(ClusterAction? Obstacle, ClusterCertificates? Certificates)> PrepareAsync(
        IClusterObjects objects,
        ClusterLayout layout,
        WantedCluster wanted,
        ClusterMemory memory,
        CancellationToken stop)
    {
        if (wanted.IsDeleting)
            return (null, ClusterCertificates.None); // nobody is asked any more

        ClusterCertificates? certificates = null;
        async Task ReadTrustAsync(bool mayChange) =>
            certificates = await trust.PrepareAsync(layout, mayChange, stop);
        bool isTouched = IsTouched(wanted);
        if (isTouched)
            await _authority.KeepAsync(layout, memory, stop);
        ClusterAction? ofTrust = await ObstacleOfAsync(layout, () => ReadTrustAsync(isTouched));
        if (!isTouched)
            return (null, certificates);

        // What there is serves for as long as it cannot be changed.
        if (ofTrust is not null)
            await ObstacleOfAsync(layout, () => ReadTrustAsync(mayChange: false));
        int voters = layout.Cluster.Status?.Members?.Count(member => member.Role is "Leader" or "Voter") ?? 0;
        ClusterAction? ofObjects =
            await ObstacleOfAsync(layout, () => _keeper.KeepAsync(objects, layout, memory, voters, stop));
        return (ofTrust ?? ofObjects, certificates);
    }

    /// <summary>Does it, and tells what was in the way, if anything.</summary>
    private async Task<ClusterAction?> ObstacleOfAsync(ClusterLayout layout, Func<Task> prepare)
    {
        try
        {
            await prepare();
            return null;
        }
        catch (ObstacleException found)
        {
            return new ClusterAction.Blocked(found.Obstacle, found.Message);
        }
        catch (CertificatePendingException pending)
        {
            return new ClusterAction.Wait(pending.Message, Times.Recheck);
        }
        catch (KubernetesException refused) when (
            IsRefusal(refused) || (refused.IsServerFault && layout.Cluster.Status?.ClusterId is not null))
        {
            return BlockOf(refused); // a fault may be that of a webhook, which can last
        }
    }

    /// <summary>Writes the status if it says something new: the intent, among the rest, and so before the act. If
    /// somebody else has written it since it was read, this pass is over.</summary>
    private async Task<ClusterLayout> ReportAsync(
        ClusterLayout layout, Observation seen, ClusterRecord record, Step step, CancellationToken stop)
    {
        KvClusterStatus status = StatusReport.Make(layout, seen, record, step);
        if (StatusReport.AreEqual(layout.Cluster.Status, status))
            return layout;

        V1KvCluster changed = KubernetesJson.Clone(layout.Cluster);
        changed.Status = status;
        V1KvCluster written = await client.UpdateStatusAsync(changed, stop);
        if (status.AuthorityRotation != layout.Cluster.Status?.AuthorityRotation)
        {
            string text = status.AuthorityRotation ?? "The CA rotation is complete. The old CA is no longer trusted.";
            events.Publish(written, isWarning: false, EventReasons.RotateAuthority, text);
        }

        if (OpenMessageOf(status) is { } open && OpenMessageOf(layout.Cluster.Status) is null)
            events.Publish(written, isWarning: true, EventReasons.Open, open);
        return new ClusterLayout(written, defaults);
    }

    private static string? OpenMessageOf(KvClusterStatus? status) =>
        status?.Conditions?.FirstOrDefault(each => each is { Type: "Open", Status: "True" })?.Message;

    private void Tell(V1KvCluster cluster, ClusterMemory memory, Step step)
    {
        bool isSilent = step.Action is ClusterAction.Nothing or ClusterAction.Wait;
        string reason = EventReasons.Of(step.Action);
        string text = EventText.Of(step.Action);
        if (isSilent || memory.LastEvent == (reason, text))
            return;

        memory.LastEvent = (reason, text);
        if (EventReasons.IsRoutine(step.Action))
            events.LogStep(cluster, reason, text);
        else
            events.Publish(cluster, step.Action is ClusterAction.Blocked, reason, text);
    }

    private TimeSpan PauseBeforeNext(string key, ClusterAction.Wait wait) =>
        _memories.TryGetValue(key, out ClusterMemory? memory)
            ? memory.PauseBeforeNext(wait.Why, wait.Recheck)
            : wait.Recheck;

    /// <summary>Of this very object: one that was made anew under the name starts with an empty memory.</summary>
    private ClusterMemory MemoryOf(V1KvCluster cluster)
    {
        string key = $"{cluster.Namespace()}/{cluster.Name()}";
        return _memories.AddOrUpdate(
            key,
            _ => new ClusterMemory { Uid = cluster.Uid() },
            (_, known) => known.Uid == cluster.Uid() ? known : new ClusterMemory { Uid = cluster.Uid() });
    }
}
