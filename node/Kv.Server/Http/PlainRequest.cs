using Microsoft.Extensions.Primitives;

namespace Kv.Server.Http;

/// <summary>The parts of a non-gRPC HTTP request that the endpoints use.</summary>
/// <param name="Query">Returns all values of a query parameter; empty if it is absent.</param>
/// <param name="Header">Returns a header's value; empty if it is absent.</param>
public sealed record PlainRequest(
    string Method, string Path, Func<string, StringValues> Query, Func<string, string> Header)
{
    /// <summary>Whether the request arrived over TLS.</summary>
    public bool IsSecured { get; init; }
}
