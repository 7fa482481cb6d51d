using System.Net;

namespace Kv.Operator.Members;

/// <summary>The IP networks in which the operator may connect to an etcd cluster that a KvCluster asks to adopt, that
/// is, to take over while it runs.</summary>
public sealed class AddressRanges
{
    private readonly IPNetwork[] _networks;

    private AddressRanges(IPNetwork[] networks) => _networks = networks;

    /// <summary>Parses the value of the operator's flag --adoption-ranges.</summary>
    /// <param name="text">Comma-separated CIDR ranges, or <c>none</c> to allow no address.</param>
    /// <returns>The parsed ranges. The result is null if the text is empty, which means that every address is
    /// allowed.</returns>
    /// <exception cref="FormatException">A range is not in CIDR notation.</exception>
    public static AddressRanges? Parse(string text) => text.Trim() switch
    {
        "" => null,
        "none" => new AddressRanges([]),
        _ => new AddressRanges([.. text.Split(',').Select(each => IPNetwork.Parse(each.Trim()))]),
    };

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
        return allowed.Length > 0
            ? allowed
            : throw new UnauthorizedAccessException(
                $"{host} is outside the operator's --adoption-ranges. Ask the operator's administrator to allow it.");
    }
}
