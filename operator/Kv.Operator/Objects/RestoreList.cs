using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Objects;

internal static class RestoreList
{
    /// <summary>An installation with the CRDs or the roles of an earlier release has no KvRestores, and must still be
    /// maintained.</summary>
    public static async Task<IList<V1KvRestore>> ListAsync(
        IKubernetesClient client, string? @namespace, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ListAsync<V1KvRestore>(@namespace, cancellationToken: cancellationToken);
        }
        catch (KubernetesException refused) when (refused.IsForbidden || refused.IsNotFound)
        {
            return [];
        }
    }
}
