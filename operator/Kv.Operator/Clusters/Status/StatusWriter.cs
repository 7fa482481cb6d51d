using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Status;

/// <summary>Writes a cluster's status, and builds its conditions. All writes of the status go through this class.
/// Several controllers share the status. Each controller patches its own fields against the resource version that it
/// has read, so a concurrent write fails with a conflict.</summary>
internal static class StatusWriter
{
    /// <summary>Applies a change to a copy of the status, derives the list of problems again, and saves the part that
    /// differs.</summary>
    /// <param name="change">It may change only the status, because the rest is not a copy.</param>
    /// <returns>The KvCluster as it was written, or the given object itself if the status has not changed.</returns>
    public static async Task<V1KvCluster> SaveAsync(
        IKubernetesClient client, V1KvCluster cluster, Action<V1KvCluster> change, CancellationToken cancellationToken)
    {
        byte[] stored = KubernetesJson.SerializeToUtf8Bytes(cluster.Status ?? new KvClusterStatus());
        var changed = new V1KvCluster
        {
            ApiVersion = cluster.ApiVersion,
            Kind = cluster.Kind,
            Metadata = cluster.Metadata,
            Spec = cluster.Spec,
            Status = KubernetesJson.Deserialize<KvClusterStatus>(stored),
        };
        change(changed);
        HealthSummary.Write(changed);
        bool isSame = stored.AsSpan().SequenceEqual(KubernetesJson.SerializeToUtf8Bytes(changed.Status));
        return isSame ? cluster : await client.PatchStatusAsync(cluster, changed, cancellationToken);
    }

    /// <summary>Saves one controller's part of the status, and replaces the conditions which that controller owns. The
    /// conditions of other controllers stay as they are.</summary>
    /// <param name="isOwn">Selects the stored conditions that the controller owns.</param>
    /// <param name="own">The controller's new conditions. Null elements are skipped.</param>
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

    public static V1Condition Condition(V1KvCluster cluster, string type, Assessment assessment, DateTime now) =>
        Condition(cluster.Status?.Conditions, type, assessment, now, generation: null);

    /// <summary>Builds a condition from an assessment.</summary>
    /// <param name="before">The stored conditions. If the stored condition of this type has the same status, the new
    /// condition keeps its lastTransitionTime.</param>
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
