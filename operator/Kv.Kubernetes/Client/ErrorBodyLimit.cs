namespace Kv.Kubernetes.Client;

/// <summary>Reads only the start of an error response's body, because KubernetesClient would read the body with no
/// limit on size or time.</summary>
internal sealed class ErrorBodyLimit : DelegatingHandler
{
    private const int BodyBytesMax = 1 << 20;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken);
        if (response.IsSuccessStatusCode)
            return response;

        using var content = response.Content;
        using var body = new MemoryStream();
        await using var stream = await content.ReadAsStreamAsync(cancellationToken);
        byte[] buffer = new byte[8192];
        while (body.Length < BodyBytesMax && await stream.ReadAsync(buffer, cancellationToken) is > 0 and int read)
            body.Write(buffer, 0, read);
        response.Content = new ByteArrayContent(body.ToArray());
        return response;
    }
}
