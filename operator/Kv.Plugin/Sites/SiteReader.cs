using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Compares a Secret or ConfigMap of the source's site with that of the standby's, and prepares its copy.
/// </summary>
/// <param name="To">Must name its namespace.</param>
internal sealed record SiteReader(Kubectl From, Kubectl To)
{
    private static readonly string[] Contents = ["type", "data", "binaryData"];

    /// <summary>Whether an object that may not be read counts as missing. Manifests need no access to Secrets.
    /// </summary>
    public bool IsLenient { get; init; }

    /// <summary>Both sites keep a KvUser's Secret in the namespace that the KvUser names, if it names one.</summary>
    public SiteReader In(string? @namespace) => @namespace is null
        ? this
        : this with { From = From with { Namespace = @namespace }, To = To with { Namespace = @namespace } };

    public Task<JsonNode?> ReadOriginalAsync(string kind, string name) => ReadAsync(From, kind, name);

    public async Task<ObjectCopy> CompareAsync(string kind, string originalName, string name, string purpose) =>
        await CompareAsync(kind, await ReadOriginalAsync(kind, originalName), name, purpose);

    /// <summary>The copy has no labels or annotations, because those tie an object to the tools of its site.</summary>
    /// <param name="onlyKey">The one key of the data to compare and copy; null for all.</param>
    public async Task<ObjectCopy> CompareAsync(
        string kind, JsonNode? original, string name, string purpose, string? onlyKey = null)
    {
        JsonNode? present = await ReadAsync(To, kind, name);
        if (original is null)
            return new ObjectCopy(kind, name, present is null ? CopyState.Missing : CopyState.Exists, purpose);

        JsonObject manifest = ObjectCopy.ManifestOf("v1", kind, name, To.Namespace!);
        foreach (string field in Contents.Where(each => original[each] is not null))
            manifest[field] = original[field]!.DeepClone();
        if (onlyKey is not null)
            manifest["data"] = new JsonObject { [onlyKey] = original["data"]?[onlyKey]?.DeepClone() };

        bool isSame = onlyKey is null
            ? Contents.All(field => JsonNode.DeepEquals(original[field], present?[field]))
            : JsonNode.DeepEquals(original["data"]?[onlyKey], present?["data"]?[onlyKey]);
        CopyState state = present is null ? CopyState.ToCreate : isSame ? CopyState.Exists : CopyState.Differs;
        return new ObjectCopy(kind, name, state, purpose) { Manifest = manifest };
    }

    /// <summary>The operator recognizes its Secrets by these annotations.</summary>
    public static JsonObject OwnAnnotationsOf(JsonNode secret) => new(
        (secret.At("metadata.annotations") as JsonObject ?? [])
            .Where(each => each.Key.StartsWith($"{Names.Group}/", StringComparison.Ordinal))
            .Select(each => KeyValuePair.Create(each.Key, each.Value?.DeepClone())));

    private Task<JsonNode?> ReadAsync(Kubectl site, string kind, string name)
    {
        string entity = $"{kind.ToLowerInvariant()}/{name}";
        return IsLenient ? site.FindAsync(entity) : site.GetIfExistsAsync(entity);
    }
}
