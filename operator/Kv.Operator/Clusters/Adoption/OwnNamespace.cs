using System.Net;
using System.Net.Sockets;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Adoption;

/// <summary>The addresses in a KvCluster's namespace, to which its adoption of etcd is limited by default. An address
/// counts only if Kubernetes has assigned it to a pod there, or to a Service that selects such pods. An ExternalName
/// Service, a Service without a selector and a pod in the host's network can all lead to any other etcd.</summary>
internal sealed class OwnNamespace(ClusterLayout layout, AddressRanges ranges, HashSet<string> services)
{
    private const int PageItems = 100;

    public AddressRanges Ranges => ranges;

    /// <summary>Whether the limit applies to this adoption. An adoption that has begun without it may finish. The
    /// status notes the limit before the cluster gets an ID, so that an adoption cannot begin with an etcd in the
    /// namespace, and go on with another one.</summary>
    public static async Task<bool> IsLimitAsync(
        IKubernetesClient client, ClusterLayout layout, ClusterRecord record, CancellationToken cancellationToken)
    {
        if (layout.Defaults.AdoptionRanges is not null)
            return false;
        if (layout.Cluster.Status?.Adoption?.NamespaceOnly == true)
            return true;
        if (record.ClusterId != 0)
            return false;

        // If the status was lost, the members' claims show that the adoption has begun.
        IList<V1PersistentVolumeClaim> claims = await client.ListAsync<V1PersistentVolumeClaim>(
            layout.Namespace, $"{Names.Cluster}={layout.Name}", cancellationToken);
        return !claims.Any(claim => claim.GetAnnotation(Names.ClusterUid) == layout.Uid &&
            claim.GetAnnotation(Names.InitializedFor) is not null);
    }

    public static async Task<OwnNamespace> ReadAsync(
        IKubernetesClient client, ClusterLayout layout, CancellationToken cancellationToken)
    {
        List<string?> addresses = [];
        HashSet<string> services = [];
        await VisitAsync<V1Pod>(pod =>
        {
            // A pod that has ended still shows its address, which may by now belong to another pod.
            if (pod is { Spec.HostNetwork: not true, Status: { Phase: not ("Succeeded" or "Failed") } status })
                addresses.AddRange([status.PodIP, .. status.PodIPs?.Select(each => each.Ip) ?? []]);
        });
        await VisitAsync<V1Service>(service =>
        {
            if (service.Spec is not { Type: not "ExternalName", Selector.Count: > 0 } spec)
                return;
            services.Add(service.Name());
            addresses.AddRange([spec.ClusterIP, .. spec.ClusterIPs ?? []]);
        });
        IEnumerable<IPAddress> parsed = addresses
            .Select(each => IPAddress.TryParse(each, out IPAddress? address) ? address : null).OfType<IPAddress>();
        return new OwnNamespace(layout, AddressRanges.OfNamespace(layout.Namespace, parsed), services);

        // Only one page is held at a time, because the namespace may have many large objects.
        async Task VisitAsync<T>(Action<T> visit)
            where T : class, k8s.IKubernetesObject<V1ObjectMeta>
        {
            var options = new ListOptions { Namespace = layout.Namespace, Limit = PageItems };
            do
            {
                KubernetesList<T> page = await client.ListPageAsync<T>(options, cancellationToken);
                foreach (T each in page.Items)
                    visit(each);
                options = options with { Continue = page.Metadata?.ContinueProperty };
            }
            while (!string.IsNullOrEmpty(options.Continue));
        }
    }

    /// <summary>Returns a problem if a peer URL of etcd is outside the namespace, as it is if the endpoint in the spec
    /// is only a proxy. The new members would copy the data from that URL.</summary>
    public async Task<IEnumerable<(BlockReason, string)>> CheckPeersAsync(
        MemberListItem[] members, CancellationToken cancellationToken)
    {
        foreach (string url in members.SelectMany(member => member.OtherPeerUrls.Prepend(member.PeerUrl)))
        {
            if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? peer) || !await HasAsync(peer.Host, cancellationToken))
                return [(BlockReason.EtcdMismatch, ranges.DescribeRefusal("A peer URL of the etcd cluster"))];
        }

        return [];
    }

    // The names of Services are not looked up, because a short name resolves only inside its namespace, and the name of
    // a pod does not resolve while that pod restarts.
    private async Task<bool> HasAsync(string host, CancellationToken cancellationToken)
    {
        string space = $".{layout.Namespace}";
        string[] suffixes = [$"{space}.svc.{layout.Defaults.ClusterDomain}", $"{space}.svc", space, ""];
        string name = host.TrimEnd('.');
        string suffix = suffixes.First(each => name.EndsWith(each, StringComparison.Ordinal));
        if (name[..^suffix.Length].Split('.') is { Length: <= 2 } labels && services.Contains(labels[^1]))
            return true;
        try
        {
            await ranges.ResolveAsync(host, cancellationToken);
            return true;
        }
        catch (Exception exception)
            when (exception is UnauthorizedAccessException or SocketException or ArgumentException)
        {
            return false;
        }
    }
}
