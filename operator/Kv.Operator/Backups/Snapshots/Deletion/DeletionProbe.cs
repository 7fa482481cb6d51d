using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Resources.ApiCalls;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>The target of a delete request: the object itself, its namespace or its CRD.</summary>
internal enum DeletionScope
{
    Itself,
    Namespace,
    Definition,
}

/// <summary>Finds out whether an object is being deleted only because its namespace or its CRD is. The object does not
/// show this, and an operator that is limited to some namespaces may read neither. But the API server refuses to
/// create objects in both cases and says why, so the probe creates a copy as a dry run.</summary>
internal static class DeletionProbe
{
    // The status code is 405 or 403, depending on the Kubernetes version. The text is the same.
    private const string DefinitionTerminating = "custom resource definition is terminating";

    /// <exception cref="KubernetesException">The answer does not show the scope.</exception>
    public static async Task<DeletionScope> AskAsync<TEntity>(
        IKubernetesClient client, TEntity entity, CancellationToken cancellationToken)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        TEntity copy = KubernetesJson.Clone(entity);
        copy.Metadata = new V1ObjectMeta
        {
            Name = entity.Name(),
            NamespaceProperty = entity.Namespace(),
            Labels = entity.Metadata.Labels,
            Annotations = entity.Metadata.Annotations,
        };
        try
        {
            await client.CreateAsync(copy, OwnWrites.DryRun, cancellationToken);
            return DeletionScope.Itself;
        }
        catch (KubernetesException exception) when (ScopeOf(exception) is { } scope)
        {
            return scope;
        }
    }

    private static DeletionScope? ScopeOf(KubernetesException refused)
    {
        if (refused.Status.Message?.Contains(DefinitionTerminating, StringComparison.Ordinal) == true)
            return DeletionScope.Definition;
        if (refused.Causes.Any(cause => cause.Reason == StatusReason.NamespaceTerminating))
            return DeletionScope.Namespace;

        // The API server makes these checks after the two above.
        return refused.IsAlreadyExists || refused.IsOverQuota || refused.IsInvalid ? DeletionScope.Itself : null;
    }
}
