using System.Text.Json.Nodes;
using Kv.Plugin.Advising;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reports the private keys that older backups need, but that the cluster's identity Secret lacks.</summary>
internal static class OldKeys
{
    public static IEnumerable<Finding> Find(ClusterView cluster) => MissingIn(cluster).Select(key => Finding.Warning(
        ProblemAdvice.BackupKeyMissing,
        $"Older backups need the private key of {key}, which the identity Secret lacks."));

    public static bool Lock(ClusterView cluster, JsonNode snapshot) =>
        snapshot.Items(SnapshotField.DestinationEncryptionRecipients).Concat(snapshot.Items(SnapshotField.Recipients))
            .ToArray()
            is [_, ..] keys && keys.All(key => MissingIn(cluster).Contains(key.Text()));

    private static IEnumerable<string> MissingIn(ClusterView cluster) =>
        cluster.Status.Items(StatusField.SnapshotsOldKeys).Concat(cluster.Status.Items(StatusField.ArchiveOldKeys))
            .Where(key => key.Text(OldKeyField.Missing) == "true").Select(key => key.Text(OldKeyField.Recipient))
            .Distinct();
}
