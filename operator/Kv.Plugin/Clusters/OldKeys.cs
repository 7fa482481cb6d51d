using System.Text.Json.Nodes;
using Kv.Operator.Problems;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Reports the private keys that older backups need, but that the cluster's identity Secret lacks.</summary>
internal static class OldKeys
{
    public static IEnumerable<Problem> Find(ClusterView cluster) =>
        MissingIn(cluster).Select(key => Problem.From(ProblemList.OfMissingKey(key)));

    /// <summary>Whether a snapshot cannot be decrypted, because the private keys of all its recipients are missing.
    /// </summary>
    public static bool AreAllMissing(ClusterView cluster, JsonNode snapshot)
    {
        JsonNode[] recipients =
        [
            .. snapshot.Items(SnapshotField.DestinationEncryptionRecipients),
            .. snapshot.Items(SnapshotField.Recipients),
        ];
        return recipients.Length > 0 && recipients.All(each => MissingIn(cluster).Contains(each.Text()));
    }

    public static IEnumerable<string> MissingIn(ClusterView cluster) =>
        cluster.Status.Items(StatusField.SnapshotsOldKeys)
            .Concat(cluster.Status.Items(StatusField.ArchiveOldKeys))
            .Where(key => key.Text(OldKeyField.Missing) == "true")
            .Select(key => key.Text(OldKeyField.Recipient))
            .Distinct();
}
