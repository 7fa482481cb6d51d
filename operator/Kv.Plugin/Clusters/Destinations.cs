using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads the backup destinations in a cluster's spec. Each one names a bucket or a PVC.</summary>
internal static class Destinations
{
    private static readonly string[] Kinds =
        [DestinationField.S3, DestinationField.Gcs, DestinationField.Azure, DestinationField.Claim];

    /// <summary>Whether two destinations are in the same bucket or claim, whatever their credentials.</summary>
    public static bool IsSame(JsonNode? one, JsonNode? other)
    {
        string[] fields =
            [StoreField.Bucket, StoreField.Endpoint, StoreField.Account, StoreField.Container, StoreField.ClaimName];
        return one is not null && KindOf(one) == KindOf(other) &&
            fields.All(field => StoreOf(one).Text(field).TrimEnd('/') == StoreOf(other).Text(field).TrimEnd('/'));
    }

    public static string KindOf(JsonNode? destination) =>
        Array.Find(Kinds, kind => destination.At(kind) is not null) ?? DestinationField.S3;

    /// <summary>Returns the part of a destination that names its bucket or PVC, such as the field s3.</summary>
    public static JsonObject? StoreOf(JsonNode? destination) => destination.At(KindOf(destination)) as JsonObject;

    public static string Describe(JsonNode? destination)
    {
        string kind = KindOf(destination);
        JsonObject? store = StoreOf(destination);
        if (kind == DestinationField.Claim)
            return $"the PVC {store.Text(StoreField.ClaimName)}";
        if (kind == DestinationField.Azure)
            return $"the container {store.Text(StoreField.Account)}/{store.Text(StoreField.Container)}";
        return $"the bucket {store.Text(StoreField.Bucket)}";
    }
}
