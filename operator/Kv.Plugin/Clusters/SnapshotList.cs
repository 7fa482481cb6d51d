using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>A cluster's snapshots, including those whose KvSnapshot was deleted while retention still keeps the file.
/// The operator's <c>SnapshotLedger</c> lists the latter in a Secret, as short copies of their objects.</summary>
internal sealed class SnapshotList
{
    private const string LedgerKey = "snapshots.json.gz";

    /// <summary>More than the JSON of a full ledger.</summary>
    private const int LedgerBytesMax = 12 << 20;

    private readonly HashSet<(string, string)> _filesWithObject;

    private SnapshotList(ClusterView cluster, JsonNode[] objects, JsonNode[] ledger)
    {
        Cluster = cluster;
        _filesWithObject = [.. objects.Select(FileOf)];
        Json = JsonPaths.Nest("items", JsonPaths.CopyOf(objects.Concat(ledger.Where(each => !HasObject(each)))));
        All = cluster.SnapshotsIn(Json);
    }

    public ClusterView Cluster { get; }

    /// <summary>The snapshots in the form of a list from kubectl.</summary>
    public JsonNode Json { get; }

    /// <summary>The snapshots, the newest first.</summary>
    public JsonNode[] All { get; }

    /// <summary>Reads the snapshots. If the ledger cannot be read, as by a viewer, a note says what is missing.
    /// </summary>
    public static async Task<SnapshotList> ReadAsync(Kubectl kubectl, ClusterView cluster)
    {
        JsonNode[] objects = cluster.SnapshotsIn(await kubectl.GetAsync(ClusterView.Snapshots));
        string secret = cluster.Name + Names.SnapshotFilesSuffix;
        try
        {
            return new SnapshotList(cluster, objects, EntriesOf(await kubectl.GetIfExistsAsync($"secret/{secret}")));
        }
        catch (Exception exception) when (exception is PluginException or InvalidDataException or JsonException)
        {
            string cause = exception is PluginException ? $"cannot be read: {exception.Message}" : "is damaged.";
            Screen.Note($"Snapshots whose KvSnapshot was deleted are not listed, because the Secret {secret} {cause}");
            return new SnapshotList(cluster, objects, []);
        }
    }

    public bool HasObject(JsonNode snapshot) => _filesWithObject.Contains(FileOf(snapshot));

    private static (string, string) FileOf(JsonNode each) => (each.Name(), each.Text(SnapshotField.Location));

    private static JsonNode[] EntriesOf(JsonNode? secret)
    {
        if (secret.At("data")?[LedgerKey] is not { } packed)
            return [];
        using var source =
            new GZipStream(new MemoryStream(Convert.FromBase64String(packed.Text())), CompressionMode.Decompress);
        byte[] json = new byte[LedgerBytesMax];
        int length = source.ReadAtLeast(json, json.Length, throwOnEndOfStream: false);
        return JsonNode.Parse(json.AsSpan(0, length)).Items("");
    }
}
