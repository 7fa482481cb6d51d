using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>The private keys that older backups need, and that the identity Secret lacks.</summary>
internal static class OldKeys
{
    public static IEnumerable<Finding> Find(ClusterView cluster) => MissingIn(cluster).Select(key => new Finding(
        "BackupKeyMissing",
        $"Older backups need the private key of {key}, which the identity Secret lacks.",
        "Add it to the Secret as another line.",
        false));

    public static bool Lock(ClusterView cluster, JsonNode snapshot) =>
        snapshot.Items("spec.destination.encryption.recipients").Concat(snapshot.Items("status.recipients")).ToArray()
            is [_, ..] keys && keys.All(key => MissingIn(cluster).Contains(key.Text()));

    private static IEnumerable<string> MissingIn(ClusterView cluster) =>
        cluster.Status.Items("snapshots.oldKeys").Concat(cluster.Status.Items("archive.oldKeys"))
            .Where(key => key.Text("missing") == "true").Select(key => key.Text("recipient")).Distinct();
}
