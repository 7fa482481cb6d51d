using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Kv.Grpc.Tls;

namespace Kv.Server.Tls;

/// <summary>Checks that a connection's source address matches the SANs in its certificate, so a stolen certificate is
/// useless on another machine. A certificate without SANs is accepted from any address.</summary>
internal static class AddressCheck
{
    /// <summary>Returns etcd's error text, or null if the address is accepted.</summary>
    public static async Task<string?> FindFaultAsync(
        X509Certificate2 certificate, EndPoint? remote, CancellationToken cancelled)
    {
        IReadOnlyList<IPAddress> addresses = CertificateNames.Addresses(certificate);
        IReadOnlyList<string> names = CertificateNames.DnsNames(certificate);
        if (remote is not IPEndPoint end || (addresses.Count == 0 && names.Count == 0))
            return null;

        IPAddress from = end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address;
        if (addresses.Contains(from))
            return null;
        if (names.Count == 0)
            return $"x509: certificate is valid for {string.Join(", ", addresses)}, not {from}";
        if (await IsOneOfAsync(from, names, cancelled))
            return null;
        string quoted = string.Join(' ', names.Select(name => $"\"{name}\""));
        return $"tls: \"{from}\" does not match any of DNSNames [{quoted}]";
    }

    private static async Task<bool> IsOneOfAsync(
        IPAddress address, IReadOnlyList<string> names, CancellationToken cancelled)
    {
        string found = await NameOfAsync(address, cancelled);
        if (names.Any(name => Matches(name, found)))
            return true;
        foreach (string name in names.Where(name => !name.StartsWith("*.", StringComparison.Ordinal)))
        {
            if ((await AddressesOfAsync(name, cancelled)).Contains(address))
                return true;
        }

        return false;
    }

    // As in etcd, a wildcard here matches any number of DNS labels. StatefulSet pod names have several.
    private static bool Matches(string pattern, string name) => pattern.StartsWith("*.", StringComparison.Ordinal)
        ? name.EndsWith(pattern[1..], StringComparison.OrdinalIgnoreCase)
        : name.Equals(pattern, StringComparison.OrdinalIgnoreCase);

    private static async Task<string> NameOfAsync(IPAddress address, CancellationToken cancelled)
    {
        try
        {
            return (await Dns.GetHostEntryAsync(address.ToString(), cancelled)).HostName.TrimEnd('.');
        }
        catch (SocketException)
        {
            return ""; // the reverse lookup failed
        }
    }

    private static async Task<IPAddress[]> AddressesOfAsync(string name, CancellationToken cancelled)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(name, cancelled);
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            return []; // the name is unknown or invalid
        }
    }
}
