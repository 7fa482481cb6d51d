using System.Net;
using System.Net.Sockets;
using Kv.Grpc;
using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>Converts listen URLs to socket endpoints.</summary>
internal static class ListenEndPoints
{
    private const string Localhost = "localhost";

    /// <param name="tls">Required if the URL uses TLS.</param>
    public static GrpcEndPoint Of(NodeUrl url, IServerTls? tls)
    {
        Invariant.Require(!url.IsTls || tls is not null);
        return new GrpcEndPoint(Of(url), url.IsTls ? tls : null);
    }

    /// <summary>One end point per address. An address listed with and without TLS serves both.</summary>
    public static IEnumerable<GrpcEndPoint> Of(IEnumerable<NodeUrl> urls, IServerTls? tls) => urls
        .GroupBy(url => Of(url))
        .Select(same => Of(same.MaxBy(url => url.IsTls)!, tls) with { AllowsClearText = same.Any(url => !url.IsTls) });

    public static EndPoint Of(NodeUrl url)
    {
        if (url.IsUnix)
            return new UnixDomainSocketEndPoint(url.Host);
        IPAddress address = url.Host == Localhost ? IPAddress.Loopback : IPAddress.Parse(url.Host);
        if (address.IsIPv4MappedToIPv6)
            address = address.MapToIPv4();

        // As in Go, either wildcard means all addresses of both families.
        if (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
            address = Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
        return new IPEndPoint(address, url.Port);
    }
}
