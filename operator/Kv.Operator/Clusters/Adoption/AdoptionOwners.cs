using System.Text.RegularExpressions;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Adoption;

/// <summary>Prevents an adoption from removing the members of another KvCluster. The peer URLs of such members contain
/// that KvCluster's name and namespace, whichever endpoint was used to reach them. A plain etcd can have URLs of the
/// same form, so the API server is asked whether the KvCluster exists.</summary>
internal static partial class AdoptionOwners
{
    /// <summary>Checks that the etcd members which the operator is about to take over (adopt) and remove are not those
    /// of another KvCluster. Returns one problem for each KvCluster that owns, or may own, some of them.</summary>
    /// <param name="others">The members that the adoption would remove.</param>
    public static async Task<List<(BlockReason, string)>> FindAsync(
        IKubernetesClient client, MemberListItem[] others, CancellationToken cancellationToken)
    {
        List<(BlockReason, string)> found = [];
        IEnumerable<(string, string)> owners = others
            .Select(member => MemberUrl().Match(member.PeerUrl))
            .Where(url => url.Success)
            .Select(url => (url.Groups["name"].Value, url.Groups["space"].Value));
        foreach ((string name, string space) in owners.Distinct())
        {
            string owner = $"the KvCluster {name} in the namespace {space}";
            try
            {
                V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, space, cancellationToken);
                if (cluster is not null)
                {
                    found.Add((BlockReason.EtcdMismatch,
                        $"spec.bootstrap.fromEtcd.endpoints leads to members of {owner}, which cannot be adopted. " +
                        "To copy its data, restore one of its snapshots."));
                }
            }
            catch (KubernetesException exception) when (exception.IsForbidden)
            {
                found.Add((BlockReason.EtcdMismatch,
                    $"spec.bootstrap.fromEtcd.endpoints leads to members that may belong to {owner}. " +
                    "If they do not, allow the operator to get kvclusters there."));
            }
        }

        return found;
    }

    [GeneratedRegex(@"\Ahttps?://(?<name>[-a-z0-9]+)-[0-9]+\.\k<name>-peers\.(?<space>[-a-z0-9]+)\.svc\.")]
    private static partial Regex MemberUrl();
}
