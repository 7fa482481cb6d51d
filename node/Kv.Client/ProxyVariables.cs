using System.Globalization;
using System.Net;

namespace Kv.Client;

/// <summary>Adds Go's rules for NO_PROXY to those of .NET, which knows only exact names and a leading dot. An entry may
/// be <c>*</c>, an address range, or an address or domain with an optional port. A domain includes its subdomains.
/// Loopback never uses a proxy.</summary>
public sealed class ProxyVariables(IWebProxy proxy, string noProxy) : IWebProxy
{
    private readonly string[] _entries =
        noProxy.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public ICredentials? Credentials
    {
        get => proxy.Credentials;
        set => proxy.Credentials = value;
    }

    /// <summary>Applies the rules to all HTTP clients of the process, including those of libraries.</summary>
    public static void Install() => HttpClient.DefaultProxy = new ProxyVariables(
        HttpClient.DefaultProxy,
        $"{Environment.GetEnvironmentVariable("NO_PROXY")},{Environment.GetEnvironmentVariable("no_proxy")}");

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : proxy.GetProxy(destination);

    public bool IsBypassed(Uri host) =>
        host.IsLoopback || proxy.IsBypassed(host) || _entries.Any(entry => Matches(entry, host));

    private static bool Matches(string entry, Uri url)
    {
        if (entry == "*")
            return true;
        if (IPAddress.TryParse(url.IdnHost, out IPAddress? address))
        {
            return IPNetwork.TryParse(entry, out IPNetwork range)
                ? range.Contains(address)
                : IPEndPoint.TryParse(entry, out IPEndPoint? one) && one.Address.Equals(address)
                    && (one.Port == 0 || one.Port == url.Port);
        }

        string[] parts = entry.Split(':', 2);
        if (parts is [_, [_, ..] port] && port != url.Port.ToString(CultureInfo.InvariantCulture))
            return false;
        string domain = parts[0] is ['*', '.', ..] ? parts[0][1..] : parts[0];
        return domain is ['.', ..]
            ? url.IdnHost.EndsWith(domain, StringComparison.OrdinalIgnoreCase)
            : domain.Length > 0 && $".{url.IdnHost}".EndsWith($".{domain}", StringComparison.OrdinalIgnoreCase);
    }
}
