using System.Net;

namespace Kv.Server.Tls;

/// <summary>Forward and reverse lookups. A failed lookup has no results.</summary>
internal interface INameResolver
{
    Task<IPAddress[]> AddressesOfAsync(string name, CancellationToken cancellationToken);

    /// <summary>All names of an address, without trailing dots. Slow sources are asked last, and only if the caller
    /// keeps reading.</summary>
    IAsyncEnumerable<string> NamesOfAsync(IPAddress address, CancellationToken cancellationToken);
}
