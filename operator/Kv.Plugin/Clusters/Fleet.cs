using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reads the health of any number of clusters with at most three list requests.</summary>
/// <param name="spansNamespaces">Whether to read all namespaces, instead of only that of the calls.</param>
internal sealed class Fleet(Kubectl kubectl, bool spansNamespaces)
{
    // kubectl would otherwise make one request for each 500 objects.
    private string[] ListFlags => ["--chunk-size=0", $"--all-namespaces={(spansNamespaces ? "true" : "false")}"];

    /// <param name="selector">A label selector for the KvClusters. If it is null, all are listed.</param>
    public async Task<ClusterView[]> ListAsync(string? selector)
    {
        JsonNode list = await kubectl.GetAsync([ClusterView.Resource, $"--selector={selector}", .. ListFlags]);
        return [.. list.Items("items").Select(each => new ClusterView(each, kubectl))];
    }

    /// <summary>Returns the health of the clusters, the worst first. It reads their pods after the clusters, because
    /// only newer information can show that a status is out of date.</summary>
    public async Task<ClusterHealth[]> AssessAsync(ClusterView[] clusters)
    {
        JsonNode? pods =
            await kubectl.FindAsync(["pods", $"--selector={Names.AppName}={Names.AppNameValue}", .. ListFlags]);

        // A fleet has many times more snapshots than clusters, and only the advice on an earlier life needs them.
        bool needsSnapshots = clusters.Any(each => EarlierLife.Of(each) is not null);
        JsonNode? snapshots = needsSnapshots ? await kubectl.FindAsync([ClusterView.Snapshots, .. ListFlags]) : null;

        Func<string, JsonNode?> podsOf = Split(
            pods, each => $"{each.Text("metadata.namespace")}/{each.At("metadata.labels")?[Names.Cluster]}");
        Func<string, JsonNode?> snapshotsIn = Split(snapshots, each => each.Text("metadata.namespace"));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return
        [
            .. clusters
                .Select(each => new ClusterHealth(each, podsOf(each.Title), snapshotsIn(each.Namespace), now))
                .OrderBy(each => ClusterHealth.RankOf(each.Attention))
                .ThenBy(each => each.Cluster.Namespace, StringComparer.Ordinal)
                .ThenBy(each => each.Cluster.Name, StringComparer.Ordinal),
        ];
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
