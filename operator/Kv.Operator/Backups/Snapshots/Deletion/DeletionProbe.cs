using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Resources.ApiCalls;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Says why an object is being deleted: a request has deleted the object itself, its whole namespace, or its
/// CRD.</summary>
internal enum DeletionScope
{
    Itself,
    Namespace,
    Definition,
}

/// <summary>Finds out whether an object is being deleted only because its namespace or its CRD is being deleted. The
/// object does not show the cause, and an operator that is limited to some namespaces may not be allowed to read
/// namespaces or CRDs. But in both cases the API server refuses to create objects and says why, so the probe creates a
/// copy of the object as a dry run.</summary>
internal static class DeletionProbe
{
    // A terminating CRD is recognized by this text in the API server's refusal, because the status code is 405 or 403,
    // depending on the Kubernetes version.
    private const string DefinitionTerminating = "custom resource definition is terminating";

    /// <summary>Finds out whether an object is being deleted by itself, or with its namespace or its CRD.</summary>
    /// <exception cref="KubernetesException">The dry run failed with an error that does not show why the object is
    /// being deleted.</exception>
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

    /// <summary>Infers from the API server's refusal to create a copy of a deleted object whether the CRD, the
    /// namespace or only the object itself is being deleted. Returns null if the refusal does not show that.</summary>
    private static DeletionScope? ScopeOf(KubernetesException refused)
    {
        if (refused.Status.Message?.Contains(DefinitionTerminating, StringComparison.Ordinal) == true)
            return DeletionScope.Definition;
        if (refused.Causes.Any(cause => cause.Reason == StatusReason.NamespaceTerminating))
            return DeletionScope.Namespace;

        // The API server checks for a duplicate name, the quota and validity only after it has checked that neither the
        // CRD nor the namespace is terminating. So these errors show that only the object is being deleted.
        return refused.IsAlreadyExists || refused.IsOverQuota || refused.IsInvalid ? DeletionScope.Itself : null;
    }
}
