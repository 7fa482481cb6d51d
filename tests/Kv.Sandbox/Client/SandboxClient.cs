using System.Net;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Client;

/// <summary>An untyped Kubernetes client that works with paths and JSON. The sandbox's kubelet and controllers use it.
/// </summary>
internal sealed class SandboxClient : IDisposable
{
    private readonly HttpClient _http;

    /// <param name="authorityPem">The only trusted CA.</param>
    public SandboxClient(Uri server, string authorityPem, string token)
    {
        var authority = X509Certificate2.CreateFromPem(authorityPem);
        var sockets = new SocketsHttpHandler { EnableMultipleHttp2Connections = true, UseProxy = false };
        sockets.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        _http = new HttpClient(sockets)
        {
            BaseAddress = server,
            Timeout = Timeout.InfiniteTimeSpan,
            DefaultRequestVersion = HttpVersion.Version20,
        };
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        _http.DefaultRequestHeaders.UserAgent.ParseAdd("kv-sandbox/1.0");
    }

    /// <summary>Returns null if the object does not exist.</summary>
    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public async Task<JsonObject?> FindAsync(string path, CancellationToken cancellationToken = default)
    {
        try
        {
            return await SendAsync(HttpMethod.Get, path, body: null, cancellationToken: cancellationToken);
        }
        catch (ApiFaultException fault) when (fault.Code == 404)
        {
            return null;
        }
    }

    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public Task<JsonObject> GetAsync(string path, CancellationToken cancellationToken = default) =>
        SendAsync(HttpMethod.Get, path, body: null, cancellationToken: cancellationToken);

    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public Task<JsonObject> CreateAsync(string path, JsonObject value, CancellationToken cancellationToken = default) =>
        SendAsync(HttpMethod.Post, path, value, cancellationToken: cancellationToken);

    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public Task<JsonObject> ReplaceAsync(
        string path, JsonObject value, CancellationToken cancellationToken = default) =>
        SendAsync(HttpMethod.Put, path, value, cancellationToken: cancellationToken);

    /// <summary>Sends a merge patch.</summary>
    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public Task<JsonObject> MergeAsync(string path, JsonNode patch, CancellationToken cancellationToken = default) =>
        SendAsync(HttpMethod.Patch, path, patch, "application/merge-patch+json", cancellationToken);

    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public Task<JsonObject> DeleteAsync(
        string path, JsonObject? options = null, CancellationToken cancellationToken = default) =>
        SendAsync(HttpMethod.Delete, path, options, cancellationToken: cancellationToken);

    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public async Task<JsonObject> SendAsync(
        HttpMethod method,
        string path,
        JsonNode? body,
        string mediaType = "application/json",
        CancellationToken cancellationToken = default)
    {
        using var request = new HttpRequestMessage(method, path) { Version = HttpVersion.Version20 };
        if (body is not null)
        {
            request.Content = new ByteArrayContent(body.ToUtf8());
            request.Content.Headers.ContentType = new MediaTypeHeaderValue(mediaType);
        }

        using HttpResponseMessage answer = await _http.SendAsync(request, cancellationToken);
        byte[] bytes = await answer.Content.ReadAsByteArrayAsync(cancellationToken);
        if (answer.IsSuccessStatusCode)
            return JsonFields.ParseObject(bytes);
        throw ToFault((int)answer.StatusCode, bytes);
    }

    /// <summary>Returns the response body, regardless of status and content type.</summary>
    public async Task<string> GetTextAsync(string path, CancellationToken cancellationToken = default)
    {
        using HttpResponseMessage answer = await _http.GetAsync(new Uri(path, UriKind.Relative), cancellationToken);
        return await answer.Content.ReadAsStringAsync(cancellationToken);
    }

    /// <summary>Streams watch events until the watch ends.</summary>
    /// <exception cref="ApiFaultException">The server rejected the request.</exception>
    public async IAsyncEnumerable<JsonObject> WatchAsync(
        string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path) { Version = HttpVersion.Version20 };
        using HttpResponseMessage answer = await _http.SendAsync(
            request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        if (!answer.IsSuccessStatusCode)
            throw ToFault((int)answer.StatusCode, await answer.Content.ReadAsByteArrayAsync(cancellationToken));
        using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync(cancellationToken), Encoding.UTF8);
        while (await lines.ReadLineAsync(cancellationToken) is { } line)
        {
            if (line.Length > 0)
                yield return JsonFields.ParseObject(line);
        }
    }

    public void Dispose() => _http.Dispose();

    private static ApiFaultException ToFault(int code, byte[] body)
    {
        try
        {
            return new ApiFaultException(code, JsonFields.ParseObject(body));
        }
        catch (System.Text.Json.JsonException)
        {
            return new ApiFaultException(code, new JsonObject { ["message"] = Encoding.UTF8.GetString(body) });
        }
    }
}
