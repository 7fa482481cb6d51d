using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Status;

/// <summary>The only writer of a cluster's status, and the builder of all conditions. Several controllers share the
/// status. Each patches its own fields against the resource version that it read, so a concurrent write fails with a
/// conflict.</summary>
internal static class StatusWriter
{
    /// <summary>Saves a change of the status, and preserves the rest.</summary>
    /// <returns>The new version; the given object if nothing has changed.</returns>
    public static async Task<V1KvCluster> SaveAsync(
        IKubernetesClient client, V1KvCluster cluster, Action<V1KvCluster> change, CancellationToken cancellationToken)
    {
        V1KvCluster changed = KubernetesJson.Clone(cluster);
        changed.Status ??= new KvClusterStatus();
        change(changed);
        bool isSame = KubernetesJson.Serialize(changed.Status) ==
            KubernetesJson.Serialize(cluster.Status ?? new KvClusterStatus());
        return isSame ? cluster : await client.PatchStatusAsync(cluster, changed, cancellationToken);
    }

    /// <param name="own">All conditions that the controller owns. Null elements are skipped.</param>
    public static Task SaveAsync(
        IKubernetesClient client,
        V1KvCluster cluster,
        Action<KvClusterStatus> change,
        Func<V1Condition, bool> isOwn,
        IEnumerable<V1Condition?> own,
        CancellationToken cancellationToken)
    {
        return SaveAsync(client, cluster, Change, cancellationToken);

        void Change(V1KvCluster changed)
        {
            change(changed.Status);
            IList<V1Condition> conditions =
                ConditionList.Replace(changed.Status.Conditions, isOwn, own.OfType<V1Condition>());
            if (conditions.Count > 0 || changed.Status.Conditions is not null)
                changed.Status.Conditions = conditions;
        }
    }

    public static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status?.Conditions?.FirstOrDefault(each => each.Type == type);

    public static V1Condition Condition(V1KvCluster cluster, string type, Assessment assessment, DateTime now) =>
        Condition(cluster.Status?.Conditions, type, assessment, now, generation: null);

    /// <param name="before">The stored conditions. If the status is unchanged, lastTransitionTime is kept.</param>
    public static V1Condition Condition(
        IEnumerable<V1Condition>? before,
        string type,
        Assessment assessment,
        DateTime now,
        long? generation) => new()
        {
            Type = type,
            Status = assessment.Status,
            Reason = assessment.Reason,
            Message = assessment.Message,
            ObservedGeneration = generation,
            LastTransitionTime = before?.FirstOrDefault(each => each.Type == type && each.Status == assessment.Status)
                ?.LastTransitionTime ?? now,
        };
}
