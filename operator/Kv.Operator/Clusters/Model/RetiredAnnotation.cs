using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>The annotation kvoperator.io/recover. Up to release 10.6.0, the operator turned it into a KvRestore with
/// the same annotation, and confirmed a plan that the user had not seen. It now starts nothing.</summary>
internal static class RetiredAnnotation
{
    public static bool IsOn(IMetadata<V1ObjectMeta> entity) =>
        !string.IsNullOrWhiteSpace(entity.GetAnnotation(Names.Recover));

    /// <summary>Returns the message that names the commands to use instead.</summary>
    public static string Explain(V1KvCluster cluster)
    {
        string arguments = $"{cluster.Name()} -n {cluster.Namespace()}";
        return $"The annotation {Names.Recover} no longer starts a restore. After a lost quorum, run kubectl kv " +
            $"recover {arguments}. To restore a backup, run kubectl kv restore {arguments} with --to or --snapshot.";
    }
}
