using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Checks whether the namespace's ResourceQuotas have room for the volumes of the members that join after a
/// standby is promoted. The need is calculated instead of tested with real claims, because a storage class may keep
/// every disk that it has provisioned.</summary>
internal static class VolumeQuota
{
    private const string Bytes = "requests.storage";
    private const string Claims = "persistentvolumeclaims";

    /// <summary>Checks whether the namespace's ResourceQuotas have room for the volumes of the members that join once a
    /// standby is promoted.</summary>
    /// <param name="storageClass">The storage class of the standby's own claim, which is assumed for the other members
    /// too.</param>
    /// <returns>A message that names a quota which is too small. Null if all the volumes fit, or if the operator may
    /// not list quotas.</returns>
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

    /// <summary>Returns the bytes and the number of claims that the joining members need, keyed by the resource names
    /// of a ResourceQuota. Each volume counts both in the total and for its storage class.</summary>
    private static Dictionary<string, decimal> NeedsOf(ClusterLayout layout, string? storageClass)
    {
        var needs = new Dictionary<string, decimal>();
        int joiners = layout.Spec.Replicas - 1;
        Add(storageClass, layout.VolumeBytes);
        if (layout.Spec.Storage.Log is { } log)
            Add(log.StorageClassName ?? storageClass, new ExactQuantity(log.Size).RoundUp());
        return needs;

        void Add(string? className, long bytes)
        {
            foreach (string scope in new[] { "", $"{className}.storageclass.storage.k8s.io/" })
            {
                needs[scope + Bytes] = needs.GetValueOrDefault(scope + Bytes) + (joiners * bytes);
                needs[scope + Claims] = needs.GetValueOrDefault(scope + Claims) + joiners;
            }
        }
    }

    /// <summary>Returns a message if a ResourceQuota has no room for the future members' volumes; otherwise
    /// null.</summary>
    /// <param name="needs">The additional amounts, keyed by the resource names of a ResourceQuota.</param>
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
