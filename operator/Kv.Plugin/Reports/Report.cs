using System.IO.Compression;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Reports;

/// <summary>Collects the objects, logs and metrics for a bug report into a zip file. The report reads no Secret, and
/// never calls a member's client port.</summary>
internal sealed partial class Report(Kubectl kubectl, ClusterView cluster, ZipArchive archive, Screen screen)
{
    private const string LogLines = "--tail=20000";
    private const string LogBytes = "--limit-bytes=20000000";

    private static readonly string[] Kinds =
        ["persistentvolumeclaims", "services", "poddisruptionbudgets", "networkpolicies"];

    private readonly Redaction _redaction = new(cluster.Status.Text(StatusField.Image));
    private readonly List<string> _missing = [];

    /// <summary>Writes the report. Returns a line for each part that could not be read, with the cause.</summary>
    public async Task<IReadOnlyList<string>> WriteAsync()
    {
        await AddAsync("kvcluster.json", () => Task.FromResult(_redaction.OfObjects(cluster.Json)));
        JsonNode[] snapshots =
            await AddListAsync(
                "kvsnapshots", each => each.Text(SnapshotField.Cluster) == cluster.Name, ClusterView.Snapshots);
        int missed = _missing.Count;
        JsonNode[] members = await AddListAsync("pods", _ => true, "pods", $"-l{ClusterView.PodsOf(cluster.Name)}");
        bool knowsPods = _missing.Count == missed;
        JsonNode[] archivers =
            await AddListAsync("archiver", _ => true, "pods", $"-l{Names.Archiver}={cluster.Name}");
        List<JsonNode> known = [cluster.Json, .. snapshots, .. members, .. archivers];
        foreach (string kind in Kinds)
            known.AddRange(await AddListAsync(kind, _ => true, kind, $"-l{Names.Cluster}={cluster.Name}"));

        // The events of KvUsers are left out, because they may name the key prefixes that a user may access.
        HashSet<string> names = [.. known.Select(each => each.Name())];
        await AddListAsync(
            "events",
            each => names.Contains(each.Text("involvedObject.name")) &&
                each.Text("involvedObject.kind") != ResourceKinds.User,
            "events");
        await AddAsync("status.txt", () => Task.FromResult(Status(knowsPods ? members : null, snapshots)));
        foreach (JsonNode pod in members.Concat(archivers))
            await AddPodAsync(pod);
        await AddAsync("logs/operator.log", ReadOperatorLogAsync);
        if (_missing.Count > 0)
            await AddAsync("missing.txt", () => Task.FromResult(string.Join('\n', _missing)));
        return _missing;
    }

    private string Status(JsonNode[]? pods, JsonNode[] snapshots)
    {
        using var text = new StringWriter();
        var clean = new ClusterView(JsonNode.Parse(_redaction.OfObjects(cluster.Json))!);
        var plain = new Screen(text, TextReader.Null, 120, hasColor: false);
        new StatusScreen(plain, clean, DateTimeOffset.UtcNow) { IsVerbose = true }.Write(
            pods is null ? null : JsonPaths.Nest("items", JsonPaths.CopyOf(pods)),
            JsonPaths.Nest("items", JsonPaths.CopyOf(snapshots)));
        return text.ToString();
    }

    private async Task AddPodAsync(JsonNode pod)
    {
        string name = pod.Name();
        screen.Line($"Reading the logs and metrics of {name}.");
        string main = pod.Items("spec.containers")[0].Text("name");
        JsonNode? state = Array.Find(pod.Items("status.containerStatuses"), each => each.Text("name") == main);
        await AddAsync($"logs/{name}.log", () => ReadLogAsync("--previous=false"));
        if (state.Number("restartCount") > 0)
            await AddAsync($"logs/{name}.previous.log", () => ReadLogAsync("--previous"));
        if (pod.At("metadata.labels")?[Names.Member] is not null && state.At("state.running") is not null)
        {
            string path = $"/api/v1/namespaces/{cluster.Namespace}/pods/{name}:2381/proxy/metrics";
            await AddAsync($"metrics/{name}.txt", async () =>
                Redaction.OfMetrics(await kubectl.RunAsync("get", "--request-timeout=5s", "--raw", path)));
        }

        async Task<string> ReadLogAsync(string which) =>
            Redaction.OfLog(await kubectl.RunAsync("logs", name, $"--container={main}", which, LogLines, LogBytes));
    }

    // Keeps only the operator's log lines about this cluster, because other clusters may belong to other teams.
    private async Task<string> ReadOperatorLogAsync()
    {
        JsonNode[] pods = (await kubectl.GetAsync("pods", "--all-namespaces", $"-l{Names.AppName}=kv-operator"))
            .Items("items");
        List<string> lines = [];
        foreach (JsonNode pod in pods)
        {
            string log = await (kubectl with { Namespace = pod.Text("metadata.namespace") })
                .RunAsync("logs", pod.Name(), LogLines, LogBytes);
            lines.AddRange(log.Split('\n').Select(MessageOf)
                .Where(line => SubjectOf(line) == $"{cluster.Namespace}/{cluster.Name}"));
        }

        return pods.Length == 0
            ? throw new PluginException("no pod has the operator's label")
            : string.Join('\n', lines.Select(Redaction.OfText));
    }

    /// <summary>Returns the NAMESPACE/NAME that a line of the operator's log is about. Only the first one counts,
    /// because the rest of a line about another cluster may mention this one.</summary>
    internal static string SubjectOf(string line) => ObjectKey().Match(line).Value;

    [GeneratedRegex(@"(?<=^|\s)[-a-z0-9]+/[-a-z0-9.]+(?=[\s;]|$)")]
    private static partial Regex ObjectKey();

    private static string MessageOf(string line) =>
        line is ['{', .., '}'] && JsonNode.Parse(line) is var entry
            ? $"{entry.Text("Timestamp")} {entry.Text("LogLevel")} {entry.Text("Message")}"
            : line;

    private async Task<JsonNode[]> AddListAsync(string name, Func<JsonNode, bool> belongs, params string[] query)
    {
        JsonNode[] items = [];
        await AddAsync($"{name}.json", async () =>
        {
            items = [.. (await kubectl.GetAsync(query)).Items("items").Where(belongs)];
            return _redaction.OfObjects(JsonPaths.CopyOf(items));
        });
        return items;
    }

    private async Task AddAsync(string name, Func<Task<string>> read)
    {
        try
        {
            string text = await read();
            await using var writer = new StreamWriter(await archive.CreateEntry(name).OpenAsync(kubectl.Interrupted));
            await writer.WriteAsync(text);
        }
        catch (PluginException exception)
        {
            _missing.Add($"{name}: {Redaction.OfText(exception.Message)}");
        }
    }
}
