using Kv.Grpc.Discovery;
using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Derives <c>--initial-cluster</c> from the DNS SRV records of the domain in
/// <c>--discovery-srv</c>.</summary>
internal static class SrvDiscovery
{
    private const string Name = "discovery-srv";

    private static readonly (string Service, string Scheme)[] Services =
        [("_etcd-server-ssl", "https"), ("_etcd-server", "http")];

    /// <summary>Blocks on DNS. Call it only for a member without data.</summary>
    public static void Apply(Settings settings, Func<string, IReadOnlyList<SrvAnswer>> lookup)
    {
        if (settings.IsDefault(Name))
            return;
        if (!settings.IsDefault("initial-cluster") && settings.Text("initial-cluster").Length > 0)
        {
            settings.Reject(Name, "multiple discovery or bootstrap flags are set; remove it or --initial-cluster");
            return;
        }

        string suffix = (settings.IsDefault("discovery-srv-name") ? "" : $"-{settings.Text("discovery-srv-name")}")
            + $"._tcp.{settings.Text(Name)}";
        IReadOnlyList<NodeUrl> urls = NodeUrl.Sort(Services.SelectMany(each =>
            lookup(each.Service + suffix).Select(record => new NodeUrl(each.Scheme, record.Target, record.Port))));
        if (urls.Count > 0)
            SetCluster(settings, urls);
        else
            settings.Reject(Name, $"found no SRV records for _etcd-server-ssl{suffix} or _etcd-server{suffix}");
    }

    private static void SetCluster(Settings settings, IReadOnlyList<NodeUrl> urls)
    {
        string name = settings.Text("name");
        IReadOnlyList<NodeUrl> advertised = settings.Urls("initial-advertise-peer-urls");
        PeerAddresses addresses = advertised.All(urls.Contains)
            ? new PeerAddresses()
            : PeerAddresses.ResolveAsync([.. advertised, .. urls], CancellationToken.None).GetAwaiter().GetResult();
        NodeUrl[] own = [.. urls.Where(url => advertised.Any(each => addresses.AreSame(url, each)))];
        if (own.Length == 0)
        {
            settings.Reject(
                Name,
                $"cannot find local etcd member \"{name}\" in SRV records; set --initial-advertise-peer-urls to one of "
                + string.Join(", ", urls));
            return;
        }

        // The other members go by their URLs until they publish their names. Unlike in etcd, a target without an
        // address stays in the list: members that left out different targets would form separate clusters.
        string cluster = string.Join(',', urls.Select(url => own.Contains(url) ? $"{name}={url}" : $"{url}={url}"));
        settings.Set("initial-cluster", cluster);
        settings.Notices.Add(new(LogLevel.Information, "got bootstrap from DNS for etcd-server", "node", cluster));
    }
}
