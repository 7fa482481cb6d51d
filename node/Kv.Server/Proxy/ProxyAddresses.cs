using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Kv.Grpc.Discovery;
using Kv.Primitives;

namespace Kv.Server.Proxy;

/// <summary>Checks the gateway's addresses. Every fault is an <see cref="IOException"/> for the user.</summary>
internal static class ProxyAddresses
{
    /// <param name="endpoint"><c>host:port</c> or a URL. The scheme and path are ignored.</param>
    public static ProxyTarget ToTarget(string endpoint)
    {
        if (!NodeUrl.TryParse($"http://{endpoint.Split("://", 2)[^1].Split('/')[0]}", out NodeUrl? url, out _))
            throw new IOException($"error parsing endpoint \"{endpoint}\": expected host:port");
        string host = url.Host is "" or "0.0.0.0" or "::" ? "localhost" : url.Host;
        return new ProxyTarget(new SrvAnswer(host, url.Port, Priority: 0, Weight: 0));
    }

    public static Socket Listen(string address, IEnumerable<ProxyTarget> targets)
    {
        if (!NodeUrl.TryParse($"http://{address}", out NodeUrl? url, out _))
            throw new IOException($"failed to validate listen address: {address}: expected host:port");
        IPAddress host = Resolve(url.Host).MinBy(each => each.AddressFamily)
            ?? throw new IOException($"failed to resolve listen host: {url.Host}");

        // A gateway that connects to itself would open connections until it runs out of files.
        foreach (ProxyTarget target in targets.Where(target => target.Record.Port == url.Port))
        {
            if (Resolve(target.Record.Target).Any(each => each.Equals(host) || (IsAny(host) && IsLocal(each))))
            {
                throw new IOException(
                    $"SRV or endpoint ({target.Address}) should not resolve to the gateway listen addr ({address})");
            }
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(host, url.Port));
            socket.Listen();
            return socket;
        }
        catch (SocketException fault)
        {
            socket.Dispose();
            throw new IOException($"listen tcp {address}: bind: {fault.Message}", fault);
        }
    }

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static bool IsLocal(IPAddress address) => IPAddress.IsLoopback(address)
        || NetworkInterface.GetAllNetworkInterfaces()
            .Any(each => each.GetIPProperties().UnicastAddresses.Any(own => own.Address.Equals(address)));

    private static IPAddress[] Resolve(string host)
    {
        if (host.Length == 0)
            return [IPAddress.Any];
        try
        {
            return IPAddress.TryParse(host, out IPAddress? address) ? [address] : Dns.GetHostAddresses(host);
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            return [];
        }
    }
}
