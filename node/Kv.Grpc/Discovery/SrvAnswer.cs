using System.Buffers.Binary;

namespace Kv.Grpc.Discovery;

/// <summary>A DNS SRV record (RFC 2782). Its data is <c>priority:2 weight:2 port:2 target</c>.</summary>
/// <param name="Target">The host name, without a trailing dot.</param>
public sealed record SrvAnswer(string Target, int Port, int Priority, int Weight)
{
    private const int SrvType = 33;
    private const int NumberBytes = 6;

    /// <summary>Blocks until the name server responds. Empty if the lookup fails or finds no records.</summary>
    /// <param name="name">For example <c>_etcd-client._tcp.example.com</c>.</param>
    public static IReadOnlyList<SrvAnswer> Lookup(string name) =>
    [
        .. DnsQuery.Lookup(name, SrvType, NumberBytes)
            .Where(each => each.Name.Length > 0) // the root means that the domain does not offer the service
            .Select(each => new SrvAnswer(each.Name, At(each.Prefix, 4), At(each.Prefix, 0), At(each.Prefix, 2))),
    ];

    private static int At(byte[] numbers, int offset) => BinaryPrimitives.ReadUInt16BigEndian(numbers.AsSpan(offset));
}
