using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The bucket for a new site's own archive and snapshots, as changes to the source's destinations.</summary>
/// <param name="changes">Values by the name of their field in a store. An empty value removes the field.</param>
internal sealed class SiteBucket(IReadOnlyDictionary<string, string> changes)
{
    private static readonly string[] Kinds = ["s3", "gcs", "azure", "persistentVolumeClaim"];

    public bool IsGiven => changes.Count > 0;

    /// <summary>Whether two destinations are in the same bucket or claim, whatever their credentials.</summary>
    public static bool IsSame(JsonNode? one, JsonNode? other)
    {
        string[] fields = ["bucket", "endpoint", "account", "container", "claimName"];
        return one is not null && KindOf(one) == KindOf(other) &&
            fields.All(field => StoreOf(one).Text(field).TrimEnd('/') == StoreOf(other).Text(field).TrimEnd('/'));
    }

    public static string KindOf(JsonNode? destination) =>
        Array.Find(Kinds, kind => destination.At(kind) is not null) ?? "s3";

    /// <summary>The part of a destination that names its bucket or claim.</summary>
    public static JsonObject? StoreOf(JsonNode? destination) => destination.At(KindOf(destination)) as JsonObject;

    public static string Describe(JsonNode? destination) => KindOf(destination) switch
    {
        "persistentVolumeClaim" => $"the PVC {StoreOf(destination).Text("claimName")}",
        "azure" => $"the container {StoreOf(destination).Text("account")}/{StoreOf(destination).Text("container")}",
        _ => $"the bucket {StoreOf(destination).Text("bucket")}",
    };

    /// <summary>Changes only the store, so the destination keeps its encryption and compression.</summary>
    public void ApplyTo(JsonObject destination)
    {
        if (!IsGiven)
            return;
        if (destination.Remove("persistentVolumeClaim"))
            destination["s3"] = new JsonObject();

        string kind = KindOf(destination);
        JsonNode store = destination[kind]!;
        foreach ((string field, string value) in changes)
        {
            if (kind != "s3" && field is "region" or "kmsKeyId")
                throw new PluginException($"--region and --kms-key are only for S3, but the source uses {kind}");
            if (kind == "azure" && field == "bucket")
                (store["account"], store["container"]) = SplitContainer(value);
            else if (value == "")
                store.RemoveAt(field);
            else
                store[field] = value;
        }

        if (kind != "azure" && store["bucket"] is null)
            throw new PluginException("name the new site's bucket with --bucket");
    }

    private static (string Account, string Container) SplitContainer(string value) =>
        value.Split('/') is [var account, var container]
            ? (account, container)
            : throw new PluginException("the source uses Azure, so --bucket must be ACCOUNT/CONTAINER");
}
