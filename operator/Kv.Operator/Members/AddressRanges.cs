using System.Net;

namespace Kv.Operator.Members;

/// <summary>The IP networks in which the operator may connect to an etcd cluster that it is asked to adopt.</summary>
public sealed class AddressRanges : IEquatable<AddressRanges>
{
    private const string Advice =
        "Ask the operator's administrator to add etcd's network to config.adoptionRanges in the operator's chart " +
        "(--adoption-ranges).";

    private readonly HashSet<IPNetwork> _networks;
    private readonly string _title;

    private AddressRanges(IEnumerable<IPNetwork> networks, string title = "the networks for adoptions") =>
        (_networks, _title) = ([.. networks], title);

    /// <summary>Parses the value of the operator's flag --adoption-ranges.</summary>
    /// <param name="text">Comma-separated CIDR ranges, or <c>none</c> to allow no address.</param>
    /// <returns>Null if the text is empty, which limits each KvCluster to its own namespace.</returns>
    /// <exception cref="FormatException">A range is not in CIDR notation.</exception>
    public static AddressRanges? Parse(string text) => text.Trim() switch
    {
        "" => null,
        "none" => new AddressRanges([]),
        _ => new AddressRanges(text.Split(',').Select(each => IPNetwork.Parse(each.Trim()))),
    };

    /// <summary>Allows only the given addresses of a namespace's pods and Services.</summary>
    public static AddressRanges OfNamespace(string name, IEnumerable<IPAddress> addresses) => new(
        addresses.Select(each => new IPNetwork(each, each.GetAddressBytes().Length * 8)), $"the namespace {name}");

    // Connections are cached by their endpoint, which includes its ranges.
    public bool Equals(AddressRanges? other) => other?._title == _title && _networks.SetEquals(other._networks);

    public override bool Equals(object? obj) => Equals(obj as AddressRanges);

    public override int GetHashCode() => HashCode.Combine(_title, _networks.Count);

    public string DescribeRefusal(string host) => $"{host} is outside {_title}. {Advice}";

    /// <summary>Resolves a host, and returns those of its addresses that are in the allowed networks. The caller must
    /// connect to these addresses and not to the name, because the name may resolve differently the next
    /// time.</summary>
    /// <exception cref="UnauthorizedAccessException">No address of the host is allowed.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        IPAddress[] addresses = IPAddress.TryParse(host, out IPAddress? literal)
            ? [literal]
            : await Dns.GetHostAddressesAsync(host, cancellationToken);
        IPAddress[] allowed =
        [
            .. addresses.Select(each => each.IsIPv4MappedToIPv6 ? each.MapToIPv4() : each)
                .Where(each => _networks.Any(network => network.Contains(each))),
        ];
        return allowed.Length > 0 ? allowed : throw new UnauthorizedAccessException(DescribeRefusal(host));
    }
}
