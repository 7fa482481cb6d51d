using Kv.Primitives;
using Kv.Server.Configuration;

namespace Kv.Server.Http;

/// <summary>Access control for non-gRPC requests on client URLs: CORS headers and the host allow list. The allow list
/// prevents DNS rebinding attacks. TLS requests skip it, because the node's certificate is not valid for the attacker's
/// host name.</summary>
internal sealed class HttpAccess(HttpSettings settings)
{
    private const string Wildcard = "*";

    /// <summary>The response to a CORS preflight request.</summary>
    public static PlainResponse Preflight { get; } = PlainResponse.Of(200, PlainResponse.Text, "");

    /// <summary>Returns an error response if the request's host is not allowed, otherwise null.</summary>
    public PlainResponse? Refuse(PlainRequest request) =>
        request.IsSecured || IsAllowed(settings.Hosts, HostOf(request))
            ? null
            : PlainResponse.Refuse(
                421, $"The host '{HostOf(request)}' is not allowed. To allow it, add it to --host-whitelist.");

    /// <summary>The CORS headers for a response. Empty if the origin is not allowed.</summary>
    public IReadOnlyList<(string Name, string Value)> OriginHeaders(PlainRequest request)
    {
        string origin = settings.Origins.Contains(Wildcard) ? Wildcard : request.Header("Origin");
        if (origin.Length == 0 || !IsAllowed(settings.Origins, origin))
            return [];
        return
        [
            ("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"),
            ("Access-Control-Allow-Origin", origin),
            ("Access-Control-Allow-Headers", "accept, content-type, authorization"),
        ];
    }

    private static bool IsAllowed(IReadOnlyList<string> allowed, string name) =>
        allowed.Count == 0 || allowed.Contains(Wildcard) || allowed.Contains(name);

    /// <summary>The Host header without its port.</summary>
    private static string HostOf(PlainRequest request)
    {
        string host = request.Header("Host");
        int colon = host.LastIndexOf(':');
        bool hasPort = colon >= 0 && colon > host.LastIndexOf(']');
        return (hasPort ? host[..colon] : host).Trim('[', ']');
    }
}
