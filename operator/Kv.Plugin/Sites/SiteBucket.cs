using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The bucket for a new site's own archive and snapshots, expressed as changes to the source's
/// destinations.</summary>
/// <param name="changes">The new values, by the name of the bucket's field. An empty value removes the field.</param>
internal sealed class SiteBucket(IReadOnlyDictionary<string, string> changes)
{
    public bool IsGiven => changes.Count > 0;

    /// <summary>Makes a destination use the new site's bucket. The destination keeps its encryption and
    /// compression.</summary>
    public void ApplyTo(JsonObject destination)
    {
        if (!IsGiven)
            return;
        if (destination.Remove(DestinationField.Claim))
            destination[DestinationField.S3] = new JsonObject();

        string kind = Destinations.KindOf(destination);
        JsonNode store = destination[kind]!;
        foreach ((string field, string value) in changes)
        {
            bool isOnlyForS3 = field == StoreField.Region || field == StoreField.KmsKeyId;
            if (isOnlyForS3 && kind != DestinationField.S3)
                throw new PluginException($"--region and --kms-key are only for S3, but the source uses {kind}");
            if (kind == DestinationField.Azure && field == StoreField.Bucket)
                (store[StoreField.Account], store[StoreField.Container]) = SplitContainer(value);
            else if (value == "")
                store.RemoveAt(field);
            else
                store[field] = value;
        }

        if (kind != DestinationField.Azure && store[StoreField.Bucket] is null)
            throw new PluginException("name the new site's bucket with --bucket");
    }

    private static (string Account, string Container) SplitContainer(string value) =>
        value.Split('/') is [var account, var container]
            ? (account, container)
            : throw new PluginException("the source uses Azure, so --bucket must be ACCOUNT/CONTAINER");
}
