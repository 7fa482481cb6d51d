using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.Networking;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>Keeps a cluster's Services, PodDisruptionBudget and NetworkPolicy, with server-side apply. An object is
/// applied again only if its desired state has changed, or if a watch shows that it was deleted.</summary>
public sealed class SharedObjectsReconciler(IKubernetesClient client, IClusterObjects cached)
{
    /// <summary>Creates, updates or deletes the objects that all members share, so that they match the spec: the
    /// Services, the PodDisruptionBudget and the NetworkPolicy.</summary>
    /// <param name="voters">The number of voting members, from which the PodDisruptionBudget is computed.</param>
    public async Task KeepAsync(
        IClusterObjects objects,
        ClusterLayout layout,
        ReconcileState state,
        int voters,
        CancellationToken cancellationToken)
    {
        ForgetGone(objects, layout, state);
        bool hasPolicy = layout.Spec.NetworkPolicy?.Enabled == true;

        // Each object is applied even if an earlier one was refused. The first refusal is thrown at the end.
        ExceptionDispatchInfo?[] failures =
        [
            await TryAsync(ApplyAsync(SharedObjects.PeerService(layout), state, cancellationToken)),
            await TryAsync(ApplyAsync(SharedObjects.ClientService(layout), state, cancellationToken)),
            await TryAsync(KeepBudgetAsync(objects, layout, state, voters, cancellationToken)),
            await TryAsync(
                ApplyOrDeleteAsync(SharedObjects.NetworkPolicy(layout), hasPolicy, state, cancellationToken)),
            await TryAsync(KeepAliasesAsync(layout, state, cancellationToken)),
        ];
        Array.Find(failures, failure => failure is not null)?.Throw();
    }

    /// <summary>Makes the Services in spec.clientService.aliases lead to the members, and remembers whether all of them
    /// do. If an exception occurs, they count as not leading there.</summary>
    private async Task KeepAliasesAsync(ClusterLayout layout, ReconcileState state, CancellationToken cancellationToken)
    {
        state.AreAliasesKept = false;
        state.AreAliasesKept = await new ServiceAliases(client).KeepAsync(layout, state.Applied, cancellationToken);
    }

    /// <summary>Applies the cluster's PodDisruptionBudget, or deletes it if the spec turns it off.</summary>
    private async Task KeepBudgetAsync(
        IClusterObjects objects,
        ClusterLayout layout,
        ReconcileState state,
        int voters,
        CancellationToken cancellationToken)
    {
        bool hasBudget = (layout.Spec.Disruption ?? new DisruptionSpec()).Enabled;

        // A cluster's only member is pinned, which means that the budget forbids its eviction, if its data would be
        // lost with its node.
        await state.LastMember.RefreshAsync(objects, client, layout, voters, cancellationToken);

        // A lost status is rebuilt member by member. A budget for only the members that it lists so far would allow
        // the eviction of a quorum. With fewer than three voters, the budget follows spec.replicas anyway.
        bool mayLackVoters = voters >= 3 && voters < layout.Spec.Replicas;
        if (hasBudget && mayLackVoters)
            voters += await CountUnlistedMembersAsync(objects, layout, cancellationToken);
        await ApplyOrDeleteAsync(
            SharedObjects.Budget(layout, voters, state.LastMember.IsPinned), hasBudget, state, cancellationToken);
    }

    /// <summary>Counts the members that have a volume with the cluster's data, but that the status does not list.
    /// </summary>
    private static async Task<int> CountUnlistedMembersAsync(
        IClusterObjects objects, ClusterLayout layout, CancellationToken cancellationToken)
    {
        var claims = await objects.VolumesOfAsync(layout.Namespace, layout.Name, cancellationToken);
        return claims
            .Where(claim => layout.IsMemberClaim(claim.Name()))
            .Select(claim => ObservedStateReader.Read(claim, layout))
            .Where(volume => volume is { IsOurs: true, IsRetained: false, IsTerminating: false, MarkedFor: not 0 })
            .Count(volume => layout.Cluster.Status.Members!.All(member => member.Name != volume.Member));
    }

    /// <summary>Awaits the write of an object, and returns its refusal instead of throwing it, so that the caller can
    /// first write the other objects. Returns null if the write has succeeded.</summary>
    private static async Task<ExceptionDispatchInfo?> TryAsync(Task keeping)
    {
        try
        {
            await keeping;
            return null;
        }
        catch (Exception exception) when (exception is KubernetesException or BlockedException)
        {
            return ExceptionDispatchInfo.Capture(exception);
        }
    }

    /// <summary>Forgets that a Service or the PodDisruptionBudget was applied if that object has been deleted since, so
    /// that this pass applies it again.</summary>
    private static void ForgetGone(IClusterObjects objects, ClusterLayout layout, ReconcileState state)
    {
        foreach (string service in new[] { layout.PeerService, layout.ClientService })
        {
            if (objects.IsServiceGone(layout.Namespace, service))
                state.Applied.TryRemove(KeyOf<V1Service>(service), out _);
        }

        string budget = KeyOf<V1PodDisruptionBudget>(layout.Name);
        bool isGone = state.Applied.TryGetValue(budget, out string? last) && last.Length > 0 &&
            objects.IsBudgetGone(layout.Namespace, layout.Name);
        if (isGone)
            state.Applied.TryRemove(budget, out _);
    }

    /// <summary>Applies an optional object of the cluster if the spec wants it. Otherwise deletes the existing object
    /// of that name, provided that it belongs to this cluster.</summary>
    private async Task ApplyOrDeleteAsync<TEntity>(
        TEntity desired, bool isWanted, ReconcileState state, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (isWanted)
        {
            await ApplyAsync(desired, state, cancellationToken);
            return;
        }

        // Applied remembers the last write of each object. An empty value means that its deletion was already handled.
        string key = KeyOf<TEntity>(desired.Name());
        if (state.Applied.TryGetValue(key, out string? last) && last.Length == 0)
            return;
        TEntity? existing = await client.GetAsync<TEntity>(desired.Name(), desired.Namespace(), cancellationToken);
        if (existing is not null && IsOurs(existing, desired))
            await client.DeleteAsync(existing, cancellationToken);
        state.Applied[key] = "";
    }

    /// <summary>Writes an object of the cluster with server-side apply, unless this operator process has already
    /// applied the same content. Throws if an object of that name exists but does not belong to this cluster.</summary>
    private async Task ApplyAsync<TEntity>(TEntity desired, ReconcileState state, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string key = KeyOf<TEntity>(desired.Name());
        string hash = Convert.ToHexString(SHA256.HashData(KubernetesJson.SerializeToUtf8Bytes(desired)));
        if (state.Applied.TryGetValue(key, out string? last) && last == hash)
            return;

        // After its start, the operator applies the objects of every cluster, and its new caches save a request for
        // each of them.
        bool isFirstRound = RoutineWork.IsCurrent && last is null;
        bool isKnownToBeOurs = isFirstRound && cached.FindCached(desired) is { } known && IsOurs(known, desired);
        if (!isKnownToBeOurs)
            await RefuseForeignAsync(desired, cancellationToken);
        await client.ApplyAsync(desired, Names.FieldManager, cancellationToken);
        state.Applied[key] = hash;
    }

    private async Task RefuseForeignAsync<TEntity>(TEntity desired, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TEntity? existing = await client.GetAsync<TEntity>(desired.Name(), desired.Namespace(), cancellationToken);
        if (existing is not null && !IsOurs(existing, desired))
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The {EntityKind.Of<TEntity>().Kind} {desired.Name()} already exists and does not belong to this " +
                "cluster. Delete it, or give the KvCluster another name.");
        }
    }

    private static bool IsOurs(IMetadata<V1ObjectMeta> existing, IMetadata<V1ObjectMeta> desired) =>
        existing.GetAnnotation(Names.ClusterUid) == desired.GetAnnotation(Names.ClusterUid);

    private static string KeyOf<TEntity>(string name) => $"{typeof(TEntity).Name}/{name}";
}
