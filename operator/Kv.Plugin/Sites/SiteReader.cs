using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Compares a Secret or ConfigMap of the source's site with the same object at the standby's site, and
/// prepares a copy.</summary>
/// <param name="To">The kubectl for the standby's site. Its namespace must not be null.</param>
internal sealed record SiteReader(Kubectl From, Kubectl To)
{
    private static readonly string[] Contents = ["type", "data", "binaryData"];

    /// <summary>Whether an object that the user may not read counts as missing instead of causing an error. This is set
    /// when the command only prints manifests, which needs no access to Secrets.</summary>
    public bool IsLenient { get; init; }

    /// <summary>Returns a reader that uses the given namespace at both sites, as the Secret of a KvUser with its own
    /// namespace requires. If the namespace is null, the result is this reader.</summary>
    public SiteReader In(string? @namespace) => @namespace is null
        ? this
        : this with { From = From with { Namespace = @namespace }, To = To with { Namespace = @namespace } };

    public Task<JsonNode?> ReadOriginalAsync(string kind, string name) => ReadAsync(From, kind, name);

    public async Task<ObjectCopy> CompareAsync(string kind, string originalName, string name, string purpose) =>
        await CompareAsync(kind, await ReadOriginalAsync(kind, originalName), name, purpose);

    /// <summary>Compares an original with the object of the given name at the standby's site, and builds the copy. The
    /// copy has no labels or annotations, because those tie an object to the tools of its own site.</summary>
    /// <param name="onlyKey">The only key of the data to compare and copy. If it is null, all data is used.</param>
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
        {
            // A copy that replaces the present object keeps that object's other keys.
            manifest["data"] = present?["data"]?.DeepClone() ?? new JsonObject();
            manifest["data"]![onlyKey] = original["data"]?[onlyKey]?.DeepClone();
        }

        bool isSame = onlyKey is null
            ? Contents.All(field => JsonNode.DeepEquals(original[field], present?[field]))
            : JsonNode.DeepEquals(original["data"]?[onlyKey], present?["data"]?[onlyKey]);
        CopyState state = present is null ? CopyState.ToCreate : isSame ? CopyState.Exists : CopyState.Differs;
        return new ObjectCopy(kind, name, state, purpose) { Manifest = manifest };
    }

    /// <summary>Copies a Secret's annotations that begin with kvoperator.io/, by which the operator recognizes its own
    /// Secrets.</summary>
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
