using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds a member's PersistentVolumeClaim. The claim has no owner reference, so Kubernetes' garbage
/// collection never deletes the claim. The operator deletes the claim itself, once that is safe.</summary>
public static class MemberVolume
{
    private const string SyncOptions = "argocd.argoproj.io/sync-options";
    private const string CompareOptions = "argocd.argoproj.io/compare-options";

    // These options keep Argo CD from pruning or deleting a claim, and from reporting the claim as out of sync. An Argo
    // CD that tracks resources by the instance label mistakes the claim for a part of its application. The label cannot
    // be dropped, because backup tools select claims by that label.
    private static readonly (string Key, string Option)[] ArgoOptions =
        [(SyncOptions, "Prune=false"), (SyncOptions, "Delete=false"), (CompareOptions, "IgnoreExtraneous")];

    /// <summary>Whether the claim has all the annotations that tell Argo CD not to prune, delete or compare
    /// it.</summary>
    public static bool IsProtected(V1PersistentVolumeClaim claim) =>
        Array.TrueForAll(ArgoOptions, each => OptionsOf(claim, each.Key).Contains(each.Option));

    /// <summary>Annotates the claim so that Argo CD does not prune or delete it. Any other Argo CD options that the
    /// claim already has are kept.</summary>
    public static void Protect(V1PersistentVolumeClaim claim)
    {
        foreach ((string key, string option) in ArgoOptions)
            claim.SetAnnotation(key, string.Join(',', OptionsOf(claim, key).Union([option])));
    }

    /// <summary>The value of the annotation <see cref="Names.Security"/>.</summary>
    public static string SecurityOf(ClusterLayout layout) =>
        KubernetesJson.Serialize(SecuritySettings.Of(layout.Cluster));

    /// <summary>Builds the PersistentVolumeClaim for a member's data. The claim has no owner reference, and is
    /// annotated so that Argo CD leaves it alone, because only the operator knows when the data may be
    /// deleted.</summary>
    public static V1PersistentVolumeClaim Build(ClusterLayout layout, string member)
    {
        Dictionary<string, string> labels = layout.Labels();
        labels[Names.Member] = member;
        var claim = new V1PersistentVolumeClaim
        {
            Metadata = new V1ObjectMeta
            {
                Name = ClusterLayout.VolumeNameOf(member),
                NamespaceProperty = layout.Namespace,
                Labels = labels,
                Annotations = new Dictionary<string, string> { [Names.ClusterUid] = layout.Uid },
            },
            Spec = new V1PersistentVolumeClaimSpec
            {
                AccessModes = ["ReadWriteOnce"],
                StorageClassName = layout.Spec.Storage.StorageClassName,
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity>
                    {
                        ["storage"] = new ExactQuantity(layout.Spec.Storage.Size),
                    },
                },
            },
        };
        Protect(claim);
        return claim;
    }

    private static string[] OptionsOf(V1PersistentVolumeClaim claim, string key) =>
        claim.GetAnnotation(key)?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        ?? [];
}
