using System.Text;

namespace Kv.Primitives;

/// <summary>An HTTP response. For a HEAD request, the transport omits the body.</summary>
public sealed record PlainResponse(int Status, string ContentType, ReadOnlyMemory<byte> Body)
{
    public const string Text = "text/plain; charset=utf-8";

    /// <summary>Headers other than Content-Type and Content-Length.</summary>
    public IReadOnlyList<(string Name, string Value)> Headers { get; init; } = [];

    public static PlainResponse Of(int status, string contentType, string body) =>
        new(status, contentType, Encoding.UTF8.GetBytes(body));

    /// <summary>An error response like Go's http.Error: one line of plain text, with content sniffing disabled.
    /// </summary>
    public static PlainResponse Refuse(int status, string message) =>
        Of(status, Text, message + "\n").With("X-Content-Type-Options", "nosniff");

    public static PlainResponse NotFound() => Refuse(404, "404 page not found");

    public static PlainResponse OnlyGet() => Refuse(405, "Method Not Allowed").With("Allow", "GET");

    public PlainResponse With(string name, string value) => this with { Headers = [.. Headers, (name, value)] };
}
