using System.Diagnostics;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Saves and restores a cluster's objects as Velero does: with their labels and annotations, but without
/// UIDs, owners, status, node names and allocated addresses.</summary>
internal static class BackupTool
{
    private static readonly string[] KeptMetadata = ["name", "labels", "annotations"];
    private static readonly string[] AssignedFields = ["clusterIP", "clusterIPs", "nodeName", "volumeName"];

    /// <param name="kinds">Resource names for kubectl, separated by commas.</param>
    public static async Task<JsonObject[]> SaveAsync(ScenarioCluster cluster, string kinds)
    {
        string list = await cluster.Site.Kubectl.RunAsync(
            "get", kinds, "-n", cluster.Site.Space, "-l", $"{Names.Cluster}={cluster.Name}", "-o", "json");
        return [.. JsonNode.Parse(list)!["items"]!.AsArray().Select(item => Strip(item!.DeepClone().AsObject()))];
    }

    public static async Task RestoreAsync(ScenarioFixture site, params JsonObject[] objects)
    {
        string manifests = string.Join('\n', objects.Select(each => each.ToJsonString()));
        await site.Kubectl.RunWithAsync(manifests, "create", "-n", site.Space, "-f", "-");
    }

    public static string NameOf(JsonObject saved) => (string)saved["metadata"]!["name"]!;

    /// <summary>Clones each member's volume at one instant, as a storage snapshot does, but one after another.
    /// </summary>
    /// <param name="name">The name of the cluster that the new claims are for.</param>
    public static async Task CloneVolumesAsync(ScenarioCluster original, ScenarioFixture site, string name)
    {
        foreach (JsonObject claim in await SaveAsync(original, "persistentvolumeclaims"))
        {
            string source = NameOf(claim);
            string member = source["data-".Length..];
            string target = $"data-{name}{member[original.Name.Length..]}";
            claim["metadata"]!["name"] = target;
            await RestoreAsync(site, claim);
            await UntilBoundAsync(site, target);
            string[] folders = [$"{await original.Site.VolumeOfAsync(source)}/.", await site.VolumeOfAsync(target)];
            await original.WhileSuspendedAsync(
                member,
                () => Tool.RunAsync(new ProcessStartInfo("cp", ["-a", .. folders]), ScenarioCluster.WaitTimeout));
        }
    }

    public static Task UntilBoundAsync(ScenarioFixture site, string claim) => site.Kubectl.RunAsync(
        "wait", $"pvc/{claim}", "-n", site.Space, "--for=jsonpath={.status.phase}=Bound", "--timeout=60s");

    /// <summary>Decides whether a volume outlives its claim, and frees it for a restored claim if it has.</summary>
    public static Task SetReclaimPolicyAsync(ScenarioFixture site, string volume, string policy, bool frees = false) =>
        site.Client.ModifyAsync<V1PersistentVolume>(volume, null, found =>
        {
            found.Spec.PersistentVolumeReclaimPolicy = policy;

            // The name stays, or another test's claim could take the volume.
            if (frees)
                (found.Spec.ClaimRef.Uid, found.Spec.ClaimRef.ResourceVersion) = (null, null);
            return true;
        });

    private static JsonObject Strip(JsonObject item)
    {
        item.Remove("status");
        JsonObject metadata = item["metadata"]!.AsObject();
        RemoveAll(metadata, key => !KeptMetadata.Contains(key));
        RemoveAll(metadata["annotations"]?.AsObject(), key => key.Contains("kubernetes.io/", StringComparison.Ordinal));
        JsonObject? spec = item["spec"]?.AsObject();
        RemoveAll(spec, key => AssignedFields.Contains(key) && spec![key]!.ToString() != "None");
        return item;
    }

    private static void RemoveAll(JsonObject? from, Func<string, bool> isRemoved)
    {
        foreach (string key in from?.Select(pair => pair.Key).Where(isRemoved).ToArray() ?? [])
            from!.Remove(key);
    }
}
