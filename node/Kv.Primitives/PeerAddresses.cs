using System.Net;
using System.Net.Sockets;

namespace Kv.Primitives;

/// <summary>Compares peer URLs as etcd does: by their text, and if that differs, by the addresses of their
/// hosts.</summary>
public sealed class PeerAddresses
{
    // The DNS record of a new pod appears some seconds after the pod starts. etcd waits equally long.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, IPAddress[]> _resolved =
        new(StringComparer.OrdinalIgnoreCase) { ["localhost"] = [IPAddress.Loopback] };

    /// <summary>Looks up the host names until all of them are known or the time is up.</summary>
    public static async Task<PeerAddresses> ResolveAsync(
        IReadOnlyList<NodeUrl> urls, CancellationToken cancellationToken)
    {
        var addresses = new PeerAddresses();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(WaitTimeout);
        using var timer = new PeriodicTimer(RetryInterval);
        try
        {
            do
            {
                foreach (NodeUrl url in urls.Where(url => !addresses.IsKnown(url)))
                    await addresses.LookUpAsync(url.Host, deadline.Token);
            }
            while (!urls.All(addresses.IsKnown) && await timer.WaitForNextTickAsync(deadline.Token));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The caller reports the URLs that do not match.
        }

        return addresses;
    }

    /// <summary>True if the lists differ whatever their host names resolve to.</summary>
    public static bool CannotMatch(IReadOnlyList<NodeUrl> left, IReadOnlyList<NodeUrl> right)
    {
        var literal = new PeerAddresses();
        return left.Concat(right).All(literal.IsKnown)
            ? !literal.AreSame(left, right)
            : !left.Select(WithoutHost).ToHashSet().SetEquals(right.Select(WithoutHost));

        static (string, int) WithoutHost(NodeUrl url) => (url.Scheme, url.Port);
    }

    /// <summary>Whether the URL can be compared without another lookup.</summary>
    public bool IsKnown(NodeUrl url) => url.IsUnix || Of(url.Host).Length > 0;

    public bool AreSame(IReadOnlyList<NodeUrl> left, IReadOnlyList<NodeUrl> right) =>
        left.All(url => right.Any(other => AreSame(url, other)))
        && right.All(url => left.Any(other => AreSame(url, other)));

    public bool AreSame(NodeUrl left, NodeUrl right) =>
        left.Scheme == right.Scheme && left.Port == right.Port
        && (left.Host == right.Host || (!left.IsUnix && Of(left.Host).Intersect(Of(right.Host)).Any()));

    private IPAddress[] Of(string host) => IPAddress.TryParse(host, out IPAddress? address)
        ? [address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address]
        : _resolved.GetValueOrDefault(host, []);

    private async Task LookUpAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            _resolved[host] = await Dns.GetHostAddressesAsync(host, cancellationToken).WaitAsync(cancellationToken);
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            // The host stays unknown.
        }
    }
}
