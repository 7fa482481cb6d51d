using System.Text;

namespace Kv.Kubernetes;

/// <summary>Describes an API request, so that it can be sent more than once.</summary>
internal sealed record ApiRequest(HttpMethod Method, string Path)
{
    public const string Json = "application/json";

    private readonly StringBuilder _query = new();

    /// <summary>The verb used in metrics and messages, such as "get", "list", "watch" or "create".</summary>
    public required string Verb { get; init; }

    public ReadOnlyMemory<byte>? Body { get; init; }

    public string ContentType { get; init; } = Json;

    public string Accept { get; init; } = Json;

    /// <summary>Whether the response is an open-ended stream. Streams have no deadline and are not rate limited.
    /// </summary>
    public bool IsStream { get; init; }

    public string PathAndQuery => _query.Length == 0 ? Path : $"{Path}?{_query}";

    /// <summary>Adds a query parameter unless its value is null.</summary>
    public ApiRequest With(string name, string? value)
    {
        if (value is not null)
        {
            _query.Append(_query.Length == 0 ? "" : "&").Append(name).Append('=');
            _query.Append(Uri.EscapeDataString(value));
        }

        return this;
    }

    public override string ToString() => $"{Method} {PathAndQuery}";
}
