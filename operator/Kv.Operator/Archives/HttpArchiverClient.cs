using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <inheritdoc cref="IArchiverClient"/>
public sealed class HttpArchiverClient : IArchiverClient, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
    {
        Timeout = TimeSpan.FromSeconds(3),
        MaxResponseContentBufferSize = 32 << 10,
    };

    public async Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken)
    {
        try
        {
            Uri url = new UriBuilder("http", address, ClusterLayout.MetricsPort, "/status").Uri;
            return JobResult.Parse<ArchiverReport>(await _http.GetStringAsync(url, cancellationToken));
        }
        catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }

    public void Dispose() => _http.Dispose();
}
