using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Checks the namespace's quotas for the volumes of the members that join after a promotion. They are not
/// tried, because a storage class may keep every disk that it has made.</summary>
internal static class VolumeQuota
{
    private const string Bytes = "requests.storage";
    private const string Claims = "persistentvolumeclaims";

    /// <param name="storageClass">That of the standby's own claim.</param>
    /// <returns>Null if all have room, or if the operator may not list quotas.</returns>
    public static async Task<string?> FindShortageAsync(
        IKubernetesClient client, ClusterLayout layout, string? storageClass, CancellationToken token)
    {
        if (layout.Spec.Replicas == 1)
            return null;
        Dictionary<string, decimal> needs = NeedsOf(layout, storageClass);
        try
        {
            IList<V1ResourceQuota> quotas = await client.ListAsync<V1ResourceQuota>(layout.Namespace, null, token);
            return quotas.Select(quota => FindShortage(quota, needs)).FirstOrDefault(each => each is not null);
        }
        catch (KubernetesException exception) when (exception.IsForbidden)
        {
            return null;
        }
    }

    private static Dictionary<string, decimal> NeedsOf(ClusterLayout layout, string? storageClass)
    {
        var needs = new Dictionary<string, decimal>();
        int members = layout.Spec.Replicas - 1;
        Add(storageClass, layout.VolumeBytes);
        if (layout.Spec.Storage.Log is { } log)
            Add(log.StorageClassName ?? storageClass, new ExactQuantity(log.Size).RoundUp());
        return needs;

        void Add(string? ofClass, long bytes)
        {
            foreach (string scope in new[] { "", $"{ofClass}.storageclass.storage.k8s.io/" })
            {
                needs[scope + Bytes] = needs.GetValueOrDefault(scope + Bytes) + (members * bytes);
                needs[scope + Claims] = needs.GetValueOrDefault(scope + Claims) + members;
            }
        }
    }

    private static string? FindShortage(V1ResourceQuota quota, Dictionary<string, decimal> needs)
    {
        if (quota.Status is not { Hard: { } limits, Used: { } used })
            return null;
        foreach ((string resource, decimal need) in needs)
        {
            bool isExceeded = limits.TryGetValue(resource, out ResourceQuantity? limit) &&
                used.TryGetValue(resource, out ResourceQuantity? now) && now.ToDecimal() + need > limit.ToDecimal();
            if (isExceeded)
                return $"The ResourceQuota {quota.Name()} has no room for the members' volumes. Raise {resource}.";
        }

        return null;
    }
}
