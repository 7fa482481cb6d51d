using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Kv.Primitives;

/// <summary>A listen or advertise URL: <c>http://HOST:PORT</c>, <c>https://HOST:PORT</c>, or <c>unix://NAME</c> for a
/// Unix socket. It never has a path, so URLs with the same text are equal.</summary>
public sealed record NodeUrl(string Scheme, string Host, int Port)
{
    public bool IsUnix => Scheme is "unix" or "unixs";

    public bool IsTls => Scheme is "https" or "unixs";

    /// <summary>Whether a socket can bind to this URL without a DNS lookup.</summary>
    public bool CanBeBound => IsUnix || Host == "localhost" || IPAddress.TryParse(Host, out _);

    public override string ToString() => IsUnix ? $"{Scheme}{Separator}{Host}" : $"{Scheme}://{Authority}";

    // Member IDs are hashes of the URLs' text, so "unix:/path" must not turn into "unix:///path".
    private string Separator { get; init; } = "://";

    private string Authority =>
        string.Create(CultureInfo.InvariantCulture, $"{(Host.Contains(':') ? $"[{Host}]" : Host)}:{Port}");

    /// <summary>Removes duplicates and sorts by text, which is the order in which etcd lists URLs.</summary>
    public static IReadOnlyList<NodeUrl> Sort(IEnumerable<NodeUrl> urls) =>
        [.. urls.Distinct().OrderBy(url => url.ToString(), StringComparer.Ordinal)];

    /// <summary>Parses one URL. On failure, <paramref name="fault"/> holds etcd's error text.</summary>
    public static bool TryParse(
        string text, [NotNullWhen(true)] out NodeUrl? url, [NotNullWhen(false)] out string? fault)
    {
        url = null;
        text = text.Trim();
        bool isShort = text.Split(':') is ["unix" or "unixs", not ['/', '/', ..], ..];
        string separator = isShort ? ":" : "://";
        int schemeEnd = text.IndexOf(separator, StringComparison.Ordinal);
        string scheme = schemeEnd < 0 ? "" : text[..schemeEnd].ToLowerInvariant();
        string rest = schemeEnd < 0 ? "" : text[(schemeEnd + separator.Length)..];
        fault = scheme switch
        {
            "unix" or "unixs" => rest.Length == 0 ? $"URL has no socket path: {text}" : null,
            "http" or "https" => FaultInHost(text, rest),
            _ => $"URL scheme must be http, https, unix, or unixs: {text}",
        };
        if (fault is not null)
            return false;

        url = scheme is "unix" or "unixs"
            ? new NodeUrl(scheme, rest, 0) { Separator = separator }
            : FromAuthority(scheme, rest);
        return true;
    }

    private static string? FaultInHost(string text, string rest)
    {
        int pathStart = rest.IndexOfAny(['/', '?', '#']);
        string authority = pathStart < 0 ? rest : rest[..pathStart];
        if (authority.Contains('@'))
            return $"URL must not contain a user name: {text}";
        int colon = authority.LastIndexOf(':');
        bool isBracketed = authority.StartsWith('[') && colon > 0 && authority[colon - 1] == ']';
        if (colon < 0 || (!isBracketed && authority.IndexOf(':') != colon))
            return $"URL address does not have the form \"host:port\": {text}";
        if (!ushort.TryParse(authority.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _))
            return $"invalid port \"{authority[(colon + 1)..]}\": {text}";
        return pathStart < 0 ? null : $"URL must not contain a path: {text}";
    }

    private static NodeUrl FromAuthority(string scheme, string authority)
    {
        int colon = authority.LastIndexOf(':');
        int port = int.Parse(authority.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture);
        return new NodeUrl(scheme, authority[..colon].Trim('[', ']'), port);
    }
}
