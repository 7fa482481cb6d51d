using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Verbs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>The objects and volumes that a release left behind, as <c>tests/tools/record-release.sh</c> saved them.
/// </summary>
/// <param name="folder">The folder of a further cluster in the fixture.</param>
internal sealed class StoredRelease(string commit, string folder = "") : IDisposable
{
    private static readonly string[] OwnKinds = ["KvCluster", "KvSnapshot", "KvUser", "KvRestore"];

    private readonly TempDirectory _files = Fixture.Unpack($"releases/{commit}");

    public static IEnumerable<string> Commits =>
        File.ReadLines(Path.Combine(ChartFiles.Root, "tests", "releases.txt"))
            .Where(line => line.Length > 0).Select(line => line[..8]);

    /// <summary>The members' data has this namespace in its peer URLs.</summary>
    public string Space => ObjectsOf("KvCluster")[0].Text("metadata", "namespace")!;

    public string Image => ObjectsOf("KvCluster")[0].Text("status", "image")!;

    public string this[string path] => _files[Path.Combine(folder, path)];

    /// <summary>What the release answered: the revision, the keys and values, their hash, and the leases.</summary>
    /// <param name="moment"><c>snapshot</c> or <c>end</c>.</param>
    public JsonNode AnswersAt(string moment) => JsonNode.Parse(File.ReadAllText(this[$"{moment}.json"]))!;

    public JsonObject[] ObjectsOf(params string[] kinds) =>
    [
        .. JsonNode.Parse(File.ReadAllText(this["objects.json"]))!.AsArray().OfType<JsonObject>()
            .Where(each => kinds.Contains(each.Text("kind"))),
    ];

    /// <summary>Puts everything into a sandbox as if it had always been there. Unlike a backup tool, this keeps the
    /// UIDs, the owners and the status. No operator may run meanwhile.</summary>
    public async Task LoadAsync(ScenarioFixture site, Predicate<JsonObject>? isLeftOut = null)
    {
        await CreateAsync(site, ObjectsOf([.. OwnKinds, "PersistentVolumeClaim"]));
        foreach (JsonObject each in ObjectsOf(OwnKinds))
        {
            await site.Kubectl.RunAsync(
                "patch", $"{each["kind"]}/{BackupTool.NameOf(each)}", "-n", Space, "--subresource=status",
                "--type=merge", $$"""--patch={"status":{{each["status"]}} }""");
        }

        foreach (string claim in ObjectsOf("PersistentVolumeClaim").Select(BackupTool.NameOf))
        {
            await BackupTool.UntilBoundAsync(site, claim);
            await Tool.RunAsync(
                new ProcessStartInfo("cp", ["-a", $"{this[claim]}/.", await site.VolumeOfAsync(claim)]),
                ScenarioCluster.WaitTimeout);
        }

        JsonObject[] others = ObjectsOf("Secret", "Service", "PodDisruptionBudget", "Pod");
        await CreateAsync(site, others.Where(each => isLeftOut?.Invoke(each) != true));
    }

    public void Dispose() => _files.Dispose();

    private static Task CreateAsync(ScenarioFixture site, IEnumerable<JsonObject> objects) =>
        BackupTool.RestoreAsync(site, [.. objects.Select(ForCreation)]);

    /// <summary>Removes what the sandbox assigns again. Each of its nodes can reach each volume.</summary>
    private static JsonObject ForCreation(JsonObject item)
    {
        JsonObject metadata = item.Ensure("metadata");
        metadata.Ensure("annotations")[ObjectMetadata.RecordedUid] = metadata.Text("uid");
        metadata.Remove("resourceVersion");
        item.Remove("status");
        if (item["spec"] is not JsonObject spec)
            return item;
        if (spec.Remove("volumeName"))
            metadata.Ensure("annotations")["volume.kubernetes.io/selected-node"] ??= "node-a";
        if (spec.Text("clusterIP") != "None" && spec.Remove("clusterIP"))
            spec.Remove("clusterIPs");
        return item;
    }
}
