using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Kv.Grpc.Discovery;

namespace Kv.Server.Tls;

/// <summary>Resolves names with the system's settings. The C library returns only one name for an address, so the
/// others are read from the hosts file and from DNS, as Go does.</summary>
internal sealed class SystemResolver(string hostsPath) : INameResolver
{
    private const int PointerType = 12;

    public async Task<IPAddress[]> AddressesOfAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(name, cancellationToken);
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            return []; // the name is unknown or invalid
        }
    }

    public async IAsyncEnumerable<string> NamesOfAsync(
        IPAddress address, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string[] listed = await ListedNamesOfAsync(address, cancellationToken);
        foreach (string name in listed)
            yield return name;
        if (await FirstNameOfAsync(address, cancellationToken) is { } first)
            yield return first;
        if (listed.Length > 0)
            yield break;

        IReadOnlyList<(byte[] Prefix, string Name)> records = await Task
            .Run(() => DnsQuery.Lookup(ReverseNameOf(address), PointerType, prefixBytes: 0), cancellationToken)
            .WaitAsync(cancellationToken);
        foreach ((_, string name) in records)
            yield return name;
    }

    /// <summary>The name of an address's PTR records (RFC 1035 §3.5, RFC 3596 §2.5).</summary>
    internal static string ReverseNameOf(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork
        ? $"{string.Join('.', Enumerable.Reverse(address.GetAddressBytes()))}.in-addr.arpa."
        : $"{string.Join('.', Convert.ToHexStringLower(address.GetAddressBytes()).Reverse())}.ip6.arpa.";

    // This lookup also covers the other sources in nsswitch.conf.
    private static async Task<string?> FirstNameOfAsync(IPAddress address, CancellationToken cancellationToken)
    {
        try
        {
            return (await Dns.GetHostEntryAsync(address.ToString(), cancellationToken)).HostName.TrimEnd('.');
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private async Task<string[]> ListedNamesOfAsync(IPAddress address, CancellationToken cancellationToken)
    {
        try
        {
            return
            [
                .. (await File.ReadAllLinesAsync(hostsPath, cancellationToken))
                    .Select(line => line.Split('#')[0].Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
                    .Where(words => words.Length > 1 && IPAddress.TryParse(words[0], out IPAddress? at)
                        && at.Equals(address))
                    .SelectMany(words => words.Skip(1), (_, name) => name.TrimEnd('.')),
            ];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
