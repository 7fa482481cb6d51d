using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.ApiCalls;

internal static class RestoreList
{
    /// <summary>Lists the KvRestores. Returns an empty list if the KvRestore CRD or the permission to list KvRestores
    /// is missing, because an installation with the CRDs or roles of an earlier release must keep working.</summary>
    public static async Task<IList<V1KvRestore>> ListAsync(
        IKubernetesClient client, string? @namespace, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ListAsync<V1KvRestore>(@namespace, cancellationToken: cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsForbidden || exception.IsNotFound)
        {
            return [];
        }
    }
}
