using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Checks whether the API server enforces spec.deletionProtection. The operator has no permission to read the
/// chart's admission policy or to try a deletion. The policy therefore also rejects a test annotation, which the
/// operator tries to set in a dry run.</summary>
public sealed class DeletionProtection
{
    public const string ConditionType = ConditionTypes.DeletionProtected;

    /// <summary>The policy's answer to the test annotation. The API server tells one policy's denial from another's
    /// only in the message, so this text serves as a code, and must stay the same in all releases.</summary>
    internal const string DenialCode = "deletion protection is enforced";

    private static readonly TimeSpan WhileEnforced = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan WhileMissing = TimeSpan.FromSeconds(15);

    private (bool IsEnforced, DateTimeOffset At)? _known;

    /// <summary>Whether spec.deletionProtection works, which means that the API server would refuse to delete the
    /// KvCluster. That needs the admission policy from the operator's Helm chart, which may not be installed. The
    /// result of a recent check is reused.</summary>
    /// <returns>Null if the cluster's spec asks for no protection.</returns>
    public async Task<bool?> CheckAsync(
        IKubernetesClient client, V1KvCluster cluster, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (cluster.Spec.DeletionProtection != true)
        {
            _known = null;
            return null;
        }

        if (_known is { } known && now - known.At < (known.IsEnforced ? WhileEnforced : WhileMissing))
            return known.IsEnforced;

        bool isEnforced = await IsRejectedAsync(client, cluster, cancellationToken);
        _known = (isEnforced, now);
        return isEnforced;
    }

    private static async Task<bool> IsRejectedAsync(
        IKubernetesClient client, V1KvCluster cluster, CancellationToken cancellationToken)
    {
        var annotations = new JsonObject { [Names.TestProtection] = "true" };
        var patch = new JsonObject { ["metadata"] = new JsonObject { ["annotations"] = annotations } };
        try
        {
            await client.PatchAsync<V1KvCluster>(
                cluster.Name(),
                cluster.Namespace(),
                new V1Patch(patch, V1Patch.PatchType.MergePatch),
                new WriteOptions { DryRun = true },
                cancellationToken);
            return false;
        }
        catch (KubernetesException exception) when (exception.IsRefusal || exception.IsServerFault)
        {
            return exception.Message.Contains(DenialCode, StringComparison.Ordinal);
        }
    }
}
