using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Resources;

namespace Kv.Operator.Sites.Sealing;

/// <summary>The request that a source cluster seals itself for a switchover. The request comes from the standby's
/// KvRestore, in the form <c>CLUSTER-ID/SEAL/EXPIRY</c>. The seal's ID is the hash of a key, and the KvRestore shows
/// that key only once it can no longer promote the standby. So a source that gets the key knows, without a connection
/// to the other site, that it may accept writes again. This scheme prevents mistakes, not attacks.</summary>
/// <param name="ClusterId">The ID of the source cluster.</param>
/// <param name="Id">The seal's ID.</param>
/// <param name="ExpiresAt">The Unix time in seconds after which the source refuses the request.</param>
internal sealed record SealRequest(string ClusterId, string Id, long ExpiresAt)
{
    private const string Force = "force-";

    public static string KeyOf(V1KvRestore restore) => $"key-{ShortHash.Of($"seal {restore.Uid()}")}";

    /// <summary>Returns the ID of the seal that must stop the source cluster's writes before the KvRestore promotes the
    /// standby; null if the KvRestore is not a switchover.</summary>
    public static string? IdOf(V1KvRestore restore) =>
        restore.Spec.From.Standby?.Mode == PromotionMode.Switchover ? ShortHash.Of(KeyOf(restore)) : null;

    /// <summary>Returns the ID of the seal that the cluster's unseal annotation asks to lift. The annotation holds
    /// either the seal's key, or <c>force-</c> and the seal's ID. Returns null if the annotation is missing or empty,
    /// or if it holds a key although a standby has replaced the cluster.</summary>
    public static string? LiftedIn(V1KvCluster cluster)
    {
        string? text = cluster.GetAnnotation(Names.Unseal)?.Trim();
        if (string.IsNullOrEmpty(text))
            return null;
        if (text.StartsWith(Force, StringComparison.Ordinal) && Seals.IsId(text[Force.Length..]))
            return text[Force.Length..];

        // A key does not unseal a replaced cluster, because the standby can still be promoted by force after its
        // switchover was called off and has shown the key.
        if (cluster.Status.Archive?.Replaced == true)
            return null;
        return ShortHash.Of(text);
    }

    /// <summary>Parses the cluster's seal annotation. Returns null if the annotation is missing or malformed.</summary>
    public static SealRequest? Read(V1KvCluster cluster)
    {
        string[]? parts = cluster.GetAnnotation(Names.Seal)?.Trim().Split('/');
        if (parts is not [var clusterId, var sealId, var expiry] || !Seals.IsId(sealId))
            return null;
        return long.TryParse(expiry, CultureInfo.InvariantCulture, out long expiresAt)
            ? new SealRequest(clusterId, sealId, expiresAt)
            : null;
    }

    public override string ToString() => $"{ClusterId}/{Id}/{ExpiresAt}";
}
