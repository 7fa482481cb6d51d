using System.Diagnostics.CodeAnalysis;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Credentials;

/// <summary>The annotation on the Secret NAME-root-login that says whether the Secret decides root's password. It is a
/// copy of status.auth.rootLogin, and outlasts the status and the KvCluster. A resumed cluster would otherwise take
/// root's password for one that was set by hand.</summary>
internal static class RootNote
{
    public const string Applied = nameof(Applied);

    /// <summary>Takes the place of the cluster's ID in a note that was written before the cluster had one.</summary>
    private const string Unformed = "new";

    private const string Offer = $"{Unformed} Offered";

    /// <summary>Creates the Secret from which a first member takes the password of root, if it has to add that user.
    /// </summary>
    /// <param name="decides">Whether the Secret also replaces the password of a root that the data has.</param>
    public static async Task PrepareSecretAsync(
        IKubernetesClient client, ClusterLayout layout, bool decides, CancellationToken token)
    {
        V1ObjectMeta metadata = layout.OwnedMetadata(GeneratedLogins.RootSecret(layout));
        metadata.Annotations[Names.RootLogin] = Offer;
        V1Secret secret = await GeneratedLogins.CreateAsync(client, metadata, GeneratedLogins.Root, token);
        if (decides)
            await WriteAsync(client, secret, Unformed, Applied, token);
    }

    /// <summary>Whether the Secret was generated for a first member, only in case its data has no root.</summary>
    public static bool IsOffer([NotNullWhen(true)] V1Secret? secret) => secret?.GetAnnotation(Names.RootLogin) == Offer;

    /// <summary>A note counts only for the cluster ID with which it was written. A promoted standby has another ID, and
    /// its copy of the Secret may be older than root's password.</summary>
    public static string? Read(V1Secret? secret, ClusterLayout layout) =>
        secret?.GetAnnotation(Names.RootLogin)?.Split(' ') is [var id, var value] &&
        (id == layout.Cluster.Status.ClusterId || id == Unformed)
            ? value
            : null;

    /// <summary>A policy that protects the Secret stops neither the first member nor the work on the users.</summary>
    public static Task WriteAsync(
        IKubernetesClient client, V1Secret secret, string? clusterId, string? value, CancellationToken token) =>
        client.TryAnnotateAsync(secret, Names.RootLogin, $"{clusterId} {value}", token);
}
