using System.Net;

namespace Kv.Grpc;

/// <summary>The client's address and certificate name, as seen on its connection.</summary>
/// <param name="Host">The IP address, or "local" for a Unix socket or the server itself.</param>
/// <param name="Address">The IP address and port, or "local".</param>
/// <param name="Certificate">The common name of its certificate; null if it has none.</param>
public sealed record ClientIdentity(string Host, string Address, string? Certificate)
{
    internal static ClientIdentity Of(EndPoint? remote, string? certificate)
    {
        certificate = certificate is "" ? null : certificate;
        if (remote is not IPEndPoint { Address: var address, Port: var port })
            return new("local", "local", certificate);
        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        return new($"{address}", $"{new IPEndPoint(address, port)}", certificate);
    }
}
