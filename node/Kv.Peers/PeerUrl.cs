using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Primitives;

namespace Kv.Peers;

/// <summary>Converts peer URLs for .NET's HTTP client, which knows only http and https and pools connections by host.
/// The path of a Unix socket is therefore encoded as a host name in a reserved domain.
/// <code>
///   unix://m1:2380  ──►  http://6d313a32333830.unix.invalid  ──►  the socket file "m1:2380"
/// </code></summary>
public static class PeerUrl
{
    private const string UnixDomain = ".unix.invalid";
    private const int PathBytesMax = 107;
    private const int LabelBytesMax = 31;

    /// <summary>False if no connection can be made to such a URL.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out Uri? url)
    {
        if (!NodeUrl.TryParse(text, out NodeUrl? parsed, out _) || !parsed.IsUnix)
        {
            return Uri.TryCreate(text.Trim(), UriKind.Absolute, out url)
                && url.Scheme is "http" or "https"
                && !url.Host.EndsWith(UnixDomain, StringComparison.Ordinal);
        }

        url = null;
        byte[] path = Encoding.UTF8.GetBytes(parsed.Host);
        string host = string.Join('.', path.Chunk(LabelBytesMax).Select(label => Convert.ToHexStringLower(label)));
        return path.Length <= PathBytesMax
            && Uri.TryCreate($"{(parsed.IsTls ? "https" : "http")}://{host}{UnixDomain}", UriKind.Absolute, out url);
    }

    /// <summary>The URL as it was configured, for messages.</summary>
    public static string ToText(Uri url) =>
        Locate(new DnsEndPoint(url.Host, url.Port)).Address is UnixDomainSocketEndPoint file
            ? $"{(url.Scheme == Uri.UriSchemeHttps ? "unixs" : "unix")}://{file}"
            : url.GetLeftPart(UriPartial.Authority);

    /// <summary>Where to connect, and the host that the peer's certificate must name.</summary>
    public static (EndPoint Address, string Host) Locate(DnsEndPoint peer)
    {
        if (IPAddress.TryParse(peer.Host, out IPAddress? address) && address.IsIPv4MappedToIPv6)
            return (new IPEndPoint(address.MapToIPv4(), peer.Port), address.MapToIPv4().ToString());
        if (!peer.Host.EndsWith(UnixDomain, StringComparison.Ordinal))
            return (peer, peer.Host);

        string digits = peer.Host[..^UnixDomain.Length].Replace(".", "", StringComparison.Ordinal);
        string path = Encoding.UTF8.GetString(Convert.FromHexString(digits));
        return (new UnixDomainSocketEndPoint(path), Path.GetFileName(path).Split(':')[0]);
    }
}
