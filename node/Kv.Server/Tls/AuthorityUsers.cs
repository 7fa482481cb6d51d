using System.Collections.Concurrent;
using System.Net;
using Kv.Grpc;

namespace Kv.Server.Tls;

/// <summary>Remembers which addresses use the certificates of each trusted CA, so that a CA is removed only once it is
/// unused. Each CA has its own limit of addresses, so that the clients of a new CA cannot displace those of an old one.
/// Thread-safe.</summary>
internal sealed class AuthorityUsers(TimeProvider time)
{
    private readonly ConcurrentDictionary<string, PortUsers> _byAuthority = new();
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>How far back the records reach.</summary>
    public TimeSpan Recorded => time.GetElapsedTime(_startedAt);

    /// <summary>Records a connection. One over a Unix socket counts as coming from the loopback address.</summary>
    /// <param name="authority">The thumbprint of a CA in the member's own bundle, so no client can add a key.</param>
    /// <returns>The action to call once when the connection closes.</returns>
    public Action Enter(string authority, EndPoint? remote) => _byAuthority
        .GetOrAdd(authority, static (_, clock) => new PortUsers(clock), time)
        .Enter((remote as IPEndPoint)?.Address ?? IPAddress.Loopback, hasTls: true);

    /// <summary>The most recent clients of these CAs, each with the time since its last connection closed.</summary>
    public IEnumerable<(IPAddress Address, TimeSpan Absence)> Recent(IReadOnlySet<string> authorities, int countMax) =>
        _byAuthority.Where(each => authorities.Contains(each.Key))
            .SelectMany(each => each.Value.Recent(hasTls: true, countMax))
            .OrderBy(each => each.Absence).DistinctBy(each => each.Address).Take(countMax);
}
