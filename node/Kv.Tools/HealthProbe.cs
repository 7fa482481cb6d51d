namespace Kv.Tools;

/// <summary>The <c>probe URL</c> command, which queries a health endpoint for container health checks and release
/// tests. The images contain no other HTTP client. This file is also compiled into the operator.</summary>
public static class HealthProbe
{
    private const int ExitFailed = 1;
    private const int ExitRefused = 2;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Sends one request.</summary>
    /// <param name="url">An http or https URL. Certificates are validated with the system defaults.</param>
    /// <param name="output">Receives the response status and body.</param>
    /// <param name="error">Receives the error if there is no response.</param>
    /// <param name="timeout">Five seconds by default.</param>
    /// <returns>The exit code: 0 on success, 1 for an error status or no response, 2 for an invalid URL.</returns>
    public static async Task<int> RunAsync(string url, TextWriter output, TextWriter error, TimeSpan? timeout = null)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? address) || address.Scheme is not ("http" or "https"))
        {
            await error.WriteLineAsync($"Cannot probe {url}: expected an http or https URL.");
            return ExitRefused;
        }

        // Ignore proxy settings: a health check must reach the process directly.
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.Timeout = timeout ?? RequestTimeout;
        try
        {
            using HttpResponseMessage answer = await client.GetAsync(address);
            string text = await answer.Content.ReadAsStringAsync();
            await output.WriteLineAsync($"{(int)answer.StatusCode} {text.TrimEnd()}");
            return answer.IsSuccessStatusCode ? 0 : ExitFailed;
        }
        catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
        {
            await error.WriteLineAsync(fault.Message);
            return ExitFailed;
        }
    }
}
