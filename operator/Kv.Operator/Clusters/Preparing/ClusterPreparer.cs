using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Step 1 of a pass. Decides which spec is in force, and keeps the objects that the members depend on: the
/// annotations of their claims, the CA, the certificates, and the Services and other shared objects. All these writes
/// are safe to repeat. <see cref="MemberPreparer"/> has the writes that need the members' answers.</summary>
internal sealed class ClusterPreparer(
    IKubernetesClient client,
    IClusterObjects cached,
    ICertificateManager trust,
    IClusterEvents events,
    OperatorDefaults defaults,
    TimeProvider clock)
{
    private readonly SecurityRecall _security = new(client, defaults);
    private readonly SpecCheck _spec = new(client, defaults);
    private readonly ClaimKeeper _claims = new(client);
    private readonly AuthorityKeeper _authority = new(client, cached);
    private readonly SharedObjectsReconciler _sharedObjects = new(client, cached);

    /// <summary>Runs the first step of a reconcile pass. Decides which spec is in force, and creates or updates the
    /// objects that the members depend on, such as certificates and Services.</summary>
    /// <param name="deletions">The watch that cleans up after deleted clusters without a finalizer; null if the
    /// operator always uses a finalizer for that cleanup.</param>
    /// <returns>The spec in force with its desired state, the certificates for calls to the members, and any problem
    /// with those objects.</returns>
    public async Task<Preparation> PrepareAsync(
        IClusterObjects objects,
        V1KvCluster cluster,
        ReconcileState state,
        PlanTimeouts times,
        DeletionWatch? deletions,
        CancellationToken token)
    {
        bool needsFinalizer = true;
        if (deletions is not null)
            needsFinalizer = await deletions.NeedsFinalizersAsync(cluster.Namespace() ?? "", token);
        if (!needsFinalizer)
            cluster = await DropFinalizerAsync(cluster, token);
        cluster = await DiscardRestoredStatusAsync(cluster, token);
        cluster = await _security.RecallAsync(objects, cluster, token);

        (ClusterLayout layout, DesiredCluster desired) = await _spec.ReadAsync(cluster, times, token);
        DateTimeOffset? nextWindow =
            desired.Problem is null ? RolloutWindows.NextOpening(layout.Spec, clock.GetUtcNow()) : null;
        desired = desired with { NeedsFinalizer = needsFinalizer, NextWindow = nextWindow };

        Preparation preparation = await KeepObjectsAsync(objects, new Preparation(layout, desired), state, token);

        // While a Service that the clients use still leads to the members of an adopted etcd cluster, the operator must
        // not remove those members.
        bool awaitsAliases = !state.AreAliasesKept && ServiceAliases.Of(layout).Count > 0;
        return awaitsAliases
            ? preparation with { AwaitsAliases = true, Desired = desired with { IsAdoptionFinal = false } }
            : preparation;
    }

    /// <summary>Removes the finalizer from a cluster that does not need it. Earlier versions of the operator put the
    /// finalizer on every cluster.</summary>
    private async Task<V1KvCluster> DropFinalizerAsync(V1KvCluster cluster, CancellationToken token)
    {
        if (!cluster.HasFinalizer(Names.Finalizer) || cluster.DeletionTimestamp() is not null)
            return cluster;

        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Metadata.Finalizers!.Remove(Names.Finalizer);
        try
        {
            return await client.PatchAsync(cluster, changed, token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return cluster; // The finalizer still works, and the cluster must still be maintained.
        }
    }

    /// <summary>Empties a status that was written for a KvCluster with another UID. A backup tool has restored such a
    /// status together with the object, so it describes the original cluster. The plan rebuilds the status from the
    /// claims.</summary>
    private async Task<V1KvCluster> DiscardRestoredStatusAsync(V1KvCluster cluster, CancellationToken token)
    {
        string? writtenFor = cluster.Status?.ObservedUid;
        if (writtenFor is null || writtenFor == cluster.Uid())
            return cluster;
        return await StatusWriter.SaveAsync(
            client, cluster, changed => changed.Status = new() { ObservedUid = cluster.Uid() }, token);
    }

    /// <summary>Creates or updates the objects that the members depend on: the claims' annotations, the certificates,
    /// the Services, the PodDisruptionBudget and the NetworkPolicy. A refused object does not end the reconcile pass,
    /// because the members may still need repairs.</summary>
    /// <returns>The given preparation, with the certificates for calls to the members, and the first problem that
    /// occurred while the certificates, Services and other objects were written.</returns>
    private async Task<Preparation> KeepObjectsAsync(
        IClusterObjects objects, Preparation preparation, ReconcileState state, CancellationToken token)
    {
        ClusterLayout layout = preparation.Layout;
        DesiredCluster desired = preparation.Desired;

        // The operator does not ask the members of a cluster that is being deleted, so it needs no certificates.
        if (desired.IsDeleting)
            return preparation with { Certificates = ClusterCertificates.None };

        await _claims.KeepAsync(objects, layout, state, token);

        // A cluster that is paused or has an invalid spec is still observed, but its other objects stay as they are.
        if (desired.IsPaused || desired.Problem is not null)
            return preparation with { Certificates = await ReadCertificatesAsync(layout, desired, token) };

        await _authority.KeepAsync(layout, state, token);

        ClusterCertificates? certificates = null;
        async Task KeepCertificatesAsync() =>
            certificates = await trust.PrepareAsync(layout, mayChange: true, state.OldCertificates.EndedWait, token);
        ClusterAction? certificateProblem =
            await FindProblemAsync(layout, desired, () => RunWithAdoptionAsync(layout, KeepCertificatesAsync, token));

        // If the certificates cannot be updated, the operator goes on with the existing certificates.
        if (certificateProblem is not null)
            certificates = await ReadCertificatesAsync(layout, desired, token);

        int voters = layout.Cluster.Status?.Members?.Count(member => member.Role is "Leader" or "Voter") ?? 0;
        Task KeepSharedObjectsAsync() => _sharedObjects.KeepAsync(objects, layout, state, voters, token);
        ClusterAction? sharedObjectProblem =
            await FindProblemAsync(layout, desired, () => RunWithAdoptionAsync(layout, KeepSharedObjectsAsync, token));

        return preparation with { Problem = certificateProblem ?? sharedObjectProblem, Certificates = certificates };
    }

    /// <summary>Reads the existing certificates without changing them. Returns null if they cannot be read.</summary>
    private async Task<ClusterCertificates?> ReadCertificatesAsync(
        ClusterLayout layout, DesiredCluster desired, CancellationToken token)
    {
        ClusterCertificates? certificates = null;
        async Task ReadAsync() =>
            certificates = await trust.PrepareAsync(layout, mayChange: false, endedWait: null, token);
        await FindProblemAsync(layout, desired, ReadAsync);
        return certificates;
    }

    /// <summary>Runs a task that writes objects of the cluster. If the task fails because an object of that name
    /// belongs to another KvCluster, this method adopts the objects that a backup tool has restored, and runs the task
    /// again.</summary>
    private async Task RunWithAdoptionAsync(ClusterLayout layout, Func<Task> keepObjects, CancellationToken token)
    {
        try
        {
            await keepObjects();
        }
        catch (BlockedException exception) when (exception.BlockReason == BlockReason.ForeignObject)
        {
            IReadOnlyList<string> adopted = await new RestoredObjectKeeper(client).AdoptAsync(layout, token);
            if (adopted.Count == 0)
                throw;
            string text = $"Adopted restored objects: {string.Join(", ", adopted)}.";
            events.Publish(layout.Cluster, isWarning: false, EventReasons.AdoptObjects, text);
            await keepObjects();
        }
    }

    /// <summary>Runs a task that reads or writes a cluster's certificates or Services, and turns an expected failure
    /// into a problem for the status, so that the reconcile pass can go on.</summary>
    /// <returns>An action that reports the problem or waits for a certificate; null if the task has
    /// succeeded.</returns>
    private static async Task<ClusterAction?> FindProblemAsync(
        ClusterLayout layout, DesiredCluster desired, Func<Task> task)
    {
        try
        {
            await task();
            return null;
        }
        catch (BlockedException exception)
        {
            return new ClusterAction.Blocked(exception.BlockReason, exception.Message);
        }
        catch (CertificatePendingException exception)
        {
            return new ClusterAction.Wait(exception.Message, desired.Times.Recheck);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            return ApiRefusal.ToProblem(exception);
        }
        catch (KubernetesException exception) when (
            exception.IsServerFault && layout.Cluster.Status?.ClusterId is not null)
        {
            // A broken webhook can cause server errors for a long time, and a cluster that has formed needs its repairs
            // in the meantime.
            return ApiRefusal.ToProblem(exception);
        }
    }
}
