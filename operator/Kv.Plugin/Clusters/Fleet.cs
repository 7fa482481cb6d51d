using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Problems;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads the health of any number of clusters with at most three list requests.</summary>
/// <param name="spansNamespaces">Whether to read all namespaces, instead of only that of the calls.</param>
internal sealed class Fleet(Kubectl kubectl, bool spansNamespaces)
{
    private bool? _getsRaw;

    /// <param name="selector">A label selector for the KvClusters. If it is null, all are listed.</param>
    public async Task<ClusterView[]> ListAsync(string? selector)
    {
        JsonNode list = await GetListAsync(ClusterView.Resource, selector ?? "");
        return [.. list.Items("items").Select(each => new ClusterView(each, kubectl))];
    }

    /// <summary>Returns the health of the clusters, the worst first. It reads their pods after the clusters, because
    /// only newer information can show that a status is out of date.</summary>
    public async Task<ClusterHealth[]> AssessAsync(ClusterView[] clusters)
    {
        JsonNode? pods = await FindListAsync("pods", $"{Names.AppName}={Names.AppNameValue}");

        // A fleet has many times more snapshots than clusters, and only the advice on an earlier life needs them.
        bool needsSnapshots = clusters.Any(each => EarlierLife.Of(each) is not null);
        JsonNode? snapshots = needsSnapshots ? await FindListAsync(ClusterView.Snapshots, selector: "") : null;

        Func<string, JsonNode?> podsOf = Split(
            pods, each => $"{each.Text("metadata.namespace")}/{each.At("metadata.labels")?[Names.Cluster]}");
        Func<string, JsonNode?> snapshotsIn = Split(snapshots, each => each.Text("metadata.namespace"));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return
        [
            .. clusters
                .Select(each => new ClusterHealth(each, podsOf(each.Title), snapshotsIn(each.Namespace), now))
                .OrderBy(each => ProblemList.RankOf(each.Attention))
                .ThenBy(each => each.Cluster.Namespace, StringComparer.Ordinal)
                .ThenBy(each => each.Cluster.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>Lists the objects with one request. By default, kubectl makes one for each 500 objects.</summary>
    /// <param name="resource">A resource of Kubernetes' core group, or one of ours with its group.</param>
    private async Task<JsonNode> GetListAsync(string resource, string selector)
    {
        _getsRaw ??= spansNamespaces && await kubectl.CanGetRawAsync();
        if (_getsRaw is false)
        {
            string[] scope = spansNamespaces ? ["--all-namespaces"] : [];
            return await kubectl.GetAsync([resource, $"--selector={selector}", "--chunk-size=0", .. scope]);
        }

        string path = resource.Split('.') is [var plural, _, ..]
            ? $"/apis/{ResourceKinds.ApiVersion}/{plural}"
            : $"/api/v1/{resource}";
        return await kubectl.GetRawAsync($"{path}?labelSelector={Uri.EscapeDataString(selector)}");
    }

    /// <summary>Returns null if the list cannot be read, because the status is useful without it.</summary>
    private async Task<JsonNode?> FindListAsync(string resource, string selector)
    {
        try
        {
            return await GetListAsync(resource, selector);
        }
        catch (PluginException)
        {
            return null;
        }
    }

    /// <summary>Takes a list apart, and returns a function that gives the list of the items with a key. If the list
    /// could not be read, that function always returns null.</summary>
    private static Func<string, JsonNode?> Split(JsonNode? list, Func<JsonNode, string> keyOf)
    {
        JsonNode[] items = list.Items("items");
        (list.At("items") as JsonArray)?.Clear(); // A node can belong to only one array.
        var parts = items.GroupBy(keyOf).ToDictionary(part => part.Key, part => ListOf([.. part]));
        return key => list is null ? null : parts.GetValueOrDefault(key) ?? ListOf([]);

        static JsonObject ListOf(JsonNode?[] part) => JsonPaths.Nest("items", new JsonArray(part));
    }
}
