using System.Net;
using System.Net.Sockets;
using Kv.Grpc;
using Kv.Server.Configuration;

namespace Kv.Server.Startup;

/// <summary>Where to listen, as sockets name it.</summary>
internal static class ListenEndPoints
{
    private const string Localhost = "localhost";

    /// <param name="tls">Secures what is to be secured; not null if the URL is one of those.</param>
    public static GrpcEndPoint Of(NodeUrl url, IServerTls? tls)
    {
        Invariant.Require(!url.IsTls || tls is not null);
        return new GrpcEndPoint(Of(url), url.IsTls ? tls : null);
    }

    /// <summary>One end point per address. An address listed with and without TLS serves both.</summary>
    public static IEnumerable<GrpcEndPoint> Of(IEnumerable<NodeUrl> urls, IServerTls? tls) => urls
        .GroupBy(url => Of(url))
        .Select(same => Of(same.MaxBy(url => url.IsTls)!, tls) with { AllowsClearText = same.Any(url => !url.IsTls) });

    /// <exception cref="IOException">The path is too long for a socket.</exception>
    public static EndPoint Of(NodeUrl url)
    {
        if (url.IsUnix)
            return OfPath(url.Host);
        IPAddress address = url.Host == Localhost ? IPAddress.Loopback : IPAddress.Parse(url.Host);
        return new IPEndPoint(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, url.Port);
    }

    private static UnixDomainSocketEndPoint OfPath(string path)
    {
        try
        {
            return new UnixDomainSocketEndPoint(path);
        }
        catch (ArgumentOutOfRangeException fault)
        {
            throw new IOException($"listen unix {path}: the path is too long for a socket; use a shorter one", fault);
        }
    }
}
