using System.Net;
using System.Net.Sockets;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Connections;

/// <summary>A parsed endpoint: <c>HOST:PORT</c>, an http or https URL, or <c>unix[s]:PATH</c>.</summary>
/// <param name="Url">The base URL of requests. Its scheme says whether TLS is used.</param>
internal sealed record EndpointAddress(Uri Url, EndPoint Socket)
{
    public static EndpointAddress Parse(string text, bool prefersTls)
    {
        (string scheme, string rest) = text.Split(':', 2) switch
        {
            [var name, ['/', '/', .. var address]] => (name.ToLowerInvariant(), address),
            [("unix" or "unixs") and var name, var path] => (name, path),
            _ => ("", text),
        };

        // A mistyped "https" must not lead to plain text.
        if (scheme is not ("" or "http" or "https" or "unix" or "unixs"))
            throw Invalid(text);
        string protocol = scheme is "https" or "unixs" || (prefersTls && scheme != "http") ? "https" : "http";
        try
        {
            if (scheme is "unix" or "unixs")
            {
                Uri.TryCreate($"{protocol}://{Path.GetFileName(rest)}", UriKind.Absolute, out Uri? named);
                return new(named ?? new Uri($"{protocol}://localhost"), new UnixDomainSocketEndPoint(rest));
            }

            var url = new Uri($"{protocol}://{Normalize(rest.TrimStart('/'))}");
            return new(url, IPAddress.TryParse(url.IdnHost, out IPAddress? ip)
                ? new IPEndPoint(ip, url.Port)
                : new DnsEndPoint(url.IdnHost, url.Port));
        }
        catch (Exception failure) when (failure is UriFormatException or ArgumentException)
        {
            throw Invalid(text);
        }
    }

    private static CommandException Invalid(string text) =>
        new(ExitCode.BadConnection, $"invalid endpoint \"{text}\": expected HOST:PORT, a URL or unix://PATH");

    // Go accepts ":2379", and brackets around any host, as in kubeadm's "[127.0.0.1]:2379".
    private static string Normalize(string authority) => authority.Split(']', 2) switch
    {
        [['[', .. var host], var port] when !host.Contains(':') => host + port,
        [[':', ..]] => "localhost" + authority,
        _ => authority,
    };
}
