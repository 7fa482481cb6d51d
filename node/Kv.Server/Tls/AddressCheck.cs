using System.Net;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Server.Tls;

/// <summary>Checks that a connection's source address matches the SANs in its certificate, so a stolen certificate is
/// useless on another machine. A certificate without SANs is accepted from any address.
/// <para>etcd matches a wildcard only by a reverse lookup. Kubernetes caches those for 30 seconds, including the
/// failure for a pod that has just started. So for <c>*.SERVICE.NAMESPACE.svc</c>, the Service's own name is resolved
/// too. It lists the same pods, and kubeadm's DNS does not cache it.</para></summary>
internal sealed class AddressCheck(INameResolver resolver, TimeProvider time)
{
    /// <summary>A new pod connects before the kubelet has published its address. The wait for that must end before the
    /// peer's read timeout of five seconds.</summary>
    internal static readonly TimeSpan PublishingMax = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    public static AddressCheck Default { get; } = new(new SystemResolver("/etc/hosts"), TimeProvider.System);

    /// <summary>Returns etcd's error text, or null if the address is accepted.</summary>
    public async Task<string?> FindFaultAsync(
        X509Certificate2 certificate, EndPoint? remote, CancellationToken cancellationToken)
    {
        IReadOnlyList<IPAddress> addresses = CertificateNames.Addresses(certificate);
        IReadOnlyList<string> names = CertificateNames.DnsNames(certificate);
        if (remote is not IPEndPoint end || (addresses.Count == 0 && names.Count == 0))
            return null;

        IPAddress from = end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address;
        if (CertificateNames.HasAddress(certificate, from))
            return null;
        if (names.Count == 0)
            return $"x509: certificate is valid for {string.Join(", ", addresses)}, not {from}";
        if (await IsOneOfAsync(from, names, cancellationToken))
            return null;
        string quoted = string.Join(' ', names.Select(name => $"\"{name}\""));
        return $"tls: \"{from}\" does not match any of DNSNames [{quoted}]";
    }

    private async Task<bool> IsOneOfAsync(
        IPAddress address, IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();

        // No Service has a loopback address.
        string[] services =
            IPAddress.IsLoopback(address) ? [] : [.. names.Where(IsForPodsOfService).Select(name => name[2..])];
        if (await HasAddressAsync(services, address, cancellationToken))
            return true;
        await foreach (string found in resolver.NamesOfAsync(address, cancellationToken))
        {
            if (names.Any(name => Matches(name, found)))
                return true;
        }

        if (await HasAddressAsync(names.Where(name => !IsWildcard(name)), address, cancellationToken))
            return true;
        while (services.Length > 0 && time.GetElapsedTime(start) < PublishingMax)
        {
            await Task.Delay(RetryInterval, time, cancellationToken);
            if (await HasAddressAsync(services, address, cancellationToken))
                return true;
        }

        return false;
    }

    private async Task<bool> HasAddressAsync(
        IEnumerable<string> names, IPAddress address, CancellationToken cancellationToken)
    {
        foreach (string name in names)
        {
            if ((await resolver.AddressesOfAsync(name, cancellationToken)).Contains(address))
                return true;
        }

        return false;
    }

    private static bool IsWildcard(string name) => name.StartsWith("*.", StringComparison.Ordinal);

    private static bool IsForPodsOfService(string name) => name.Split('.') is ["*", _, _, "svc", ..];

    // As in etcd, a wildcard here matches any number of DNS labels. StatefulSet pod names have several.
    private static bool Matches(string pattern, string name) => IsWildcard(pattern)
        ? name.EndsWith(pattern[1..], StringComparison.OrdinalIgnoreCase)
        : name.Equals(pattern, StringComparison.OrdinalIgnoreCase);
}
