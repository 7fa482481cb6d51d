using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Archives;

/// <inheritdoc cref="IArchiverClient"/>
public sealed class HttpArchiverClient : IArchiverClient, IStandbyClient, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
    {
        Timeout = TimeSpan.FromSeconds(3),
        MaxResponseContentBufferSize = 32 << 10,
    };

    public Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken) =>
        GetAsync<ArchiverReport>(address, cancellationToken);

    public Task<StandbyStatus?> AskStandbyAsync(string address, CancellationToken cancellationToken) =>
        GetAsync<StandbyStatus>(address, cancellationToken);

    public void Dispose() => _http.Dispose();

    /// <summary>Fetches and parses the JSON that a pod serves at /status on its metrics port.</summary>
    /// <param name="address">The pod's IP address.</param>
    /// <returns>Null if the request fails or times out, or if the answer is not valid.</returns>
    private async Task<T?> GetAsync<T>(string address, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            Uri url = new UriBuilder("http", address, ClusterLayout.MetricsPort, "/status").Uri;
            return JobResult.Parse<T>(await _http.GetStringAsync(url, cancellationToken));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}
