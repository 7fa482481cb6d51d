using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Reconciles the Services, PodDisruptionBudget and NetworkPolicy with server-side apply. An object is applied
/// again only if its desired state changes or it is found to be deleted.</summary>
public sealed class SharedObjectsReconciler(IKubernetesClient client)
{
    public async Task KeepAsync(
        IClusterObjects objects, ClusterLayout layout, ReconcileState memory, int voters, CancellationToken stop)
    {
        ForgetGone(objects, layout, memory);
        bool hasPolicy = layout.Spec.NetworkPolicy?.Enabled == true;

        // Apply the remaining objects even if one is rejected.
        ExceptionDispatchInfo?[] failures =
        [
            await TryAsync(ApplyAsync(SharedObjects.PeerService(layout), memory, stop)),
            await TryAsync(ApplyAsync(SharedObjects.ClientService(layout), memory, stop)),
            await TryAsync(KeepBudgetAsync(objects, layout, memory, voters, stop)),
            await TryAsync(ApplyOrDeleteAsync(SharedObjects.NetworkPolicy(layout), hasPolicy, memory, stop)),
        ];
        Array.Find(failures, failure => failure is not null)?.Throw();
    }

    private async Task KeepBudgetAsync(
        IClusterObjects objects, ClusterLayout layout, ReconcileState memory, int voters, CancellationToken stop)
    {
        bool hasBudget = (layout.Spec.Disruption ?? new DisruptionSpec()).Enabled;
        await memory.LastMember.RefreshAsync(objects, client, layout, voters, stop);
        await ApplyOrDeleteAsync(
            SharedObjects.Budget(layout, voters, memory.LastMember.IsPinned), hasBudget, memory, stop);
    }

    private static async Task<ExceptionDispatchInfo?> TryAsync(Task keeping)
    {
        try
        {
            await keeping;
            return null;
        }
        catch (Exception refused) when (refused is KubernetesException or ObstacleException)
        {
            return ExceptionDispatchInfo.Capture(refused);
        }
    }

    private static void ForgetGone(IClusterObjects objects, ClusterLayout layout, ReconcileState memory)
    {
        foreach (string service in new[] { layout.PeerService, layout.ClientService })
        {
            if (objects.IsServiceGone(layout.Namespace, service))
                memory.Applied.TryRemove(KeyOf<V1Service>(service), out _);
        }

        string budget = KeyOf<V1PodDisruptionBudget>(layout.Name);
        bool isGone = memory.Applied.TryGetValue(budget, out string? last) && last.Length > 0 &&
            objects.IsBudgetGone(layout.Namespace, layout.Name);
        if (isGone)
            memory.Applied.TryRemove(budget, out _);
    }

    private async Task ApplyOrDeleteAsync<TEntity>(
        TEntity wanted, bool isWanted, ReconcileState memory, CancellationToken stop)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        if (isWanted)
        {
            await ApplyAsync(wanted, memory, stop);
            return;
        }

        string key = KeyOf<TEntity>(wanted.Name());
        if (memory.Applied.TryGetValue(key, out string? last) && last.Length == 0)
            return;
        TEntity? there = await client.GetAsync<TEntity>(wanted.Name(), wanted.Namespace(), stop);
        if (there is not null && IsOurs(there, wanted))
            await client.DeleteAsync(there, stop);
        memory.Applied[key] = "";
    }

    private async Task ApplyAsync<TEntity>(TEntity wanted, ReconcileState memory, CancellationToken stop)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string key = KeyOf<TEntity>(wanted.Name());
        string hash = Convert.ToHexString(SHA256.HashData(KubernetesJson.SerializeToUtf8Bytes(wanted)));
        if (memory.Applied.TryGetValue(key, out string? last) && last == hash)
            return;

        TEntity? there = await client.GetAsync<TEntity>(wanted.Name(), wanted.Namespace(), stop);
        if (there is not null && !IsOurs(there, wanted))
        {
            throw new ObstacleException(
                Obstacle.ForeignObject,
                $"The {EntityKind.Of<TEntity>().Kind} {wanted.Name()} already exists and does not belong to this " +
                "cluster. Delete it, or give the KvCluster another name.");
        }

        await client.ApplyAsync(wanted, Names.FieldManager, stop);
        memory.Applied[key] = hash;
    }

    private static bool IsOurs<TEntity>(TEntity there, TEntity wanted)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> =>
        there.GetAnnotation(Names.ClusterUid) == wanted.GetAnnotation(Names.ClusterUid);

    private static string KeyOf<TEntity>(string name) => $"{typeof(TEntity).Name}/{name}";
}
