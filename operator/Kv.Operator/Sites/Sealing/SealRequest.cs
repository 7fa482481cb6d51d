using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Resources;

namespace Kv.Operator.Sites.Sealing;

/// <summary>What a switchover's KvRestore asks of the source, in the form <c>CLUSTER-ID/SEAL/EXPIRY</c>. The seal's ID
/// is the hash of a key, which the KvRestore shows only once it can no longer promote. So the source can tell, without
/// a connection to the other site, that it may accept writes again. This prevents mistakes, not attacks.</summary>
internal sealed record SealRequest(string ClusterId, string Id, long ExpiresAt)
{
    private const string Force = "force-";

    public static string KeyOf(V1KvRestore restore) => $"key-{ShortHash.Of($"seal {restore.Uid()}")}";

    /// <summary>Null unless the KvRestore is a switchover.</summary>
    public static string? IdOf(V1KvRestore restore) =>
        restore.Spec.From.Standby?.Mode == PromotionMode.Switchover ? ShortHash.Of(KeyOf(restore)) : null;

    /// <summary>The seal that the cluster's annotation lifts; null if there is none.</summary>
    public static string? LiftedIn(V1KvCluster cluster) => cluster.GetAnnotation(Names.Unseal)?.Trim() switch
    {
        null or "" => null,
        var text when text.StartsWith(Force, StringComparison.Ordinal) && Seals.IsId(text[Force.Length..]) =>
            text[Force.Length..],

        // A standby can still be promoted by force after its switchover was called off.
        _ when cluster.Status.Archive?.Replaced == true => null,
        var key => ShortHash.Of(key),
    };

    public static SealRequest? Read(V1KvCluster cluster) =>
        cluster.GetAnnotation(Names.Seal)?.Trim().Split('/') is [var source, var id, var expiry] && Seals.IsId(id) &&
        long.TryParse(expiry, CultureInfo.InvariantCulture, out long seconds)
            ? new SealRequest(source, id, seconds)
            : null;

    public override string ToString() => $"{ClusterId}/{Id}/{ExpiresAt}";
}
