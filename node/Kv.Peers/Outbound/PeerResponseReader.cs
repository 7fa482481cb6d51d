using System.Net;

namespace Kv.Peers.Outbound;

/// <summary>Interprets peers' responses to POST requests.</summary>
internal static class PeerResponseReader
{
    private const int ErrorBytesMax = 4096;

    /// <summary>Returns null if the peer accepted the request, otherwise its error. Also detects a response saying that
    /// this member was removed.</summary>
    public static async Task<string?> FindFaultAsync(
        HttpResponseMessage response, PeerScope peer, CancellationToken cancellationToken)
    {
        if (response.StatusCode == HttpStatusCode.NoContent)
            return null;
        if (response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.Gone)
            peer.Transport.OnRemoved(peer.Id);
        return $"http status {(int)response.StatusCode}: {await ReadErrorAsync(response, cancellationToken)}";
    }

    /// <summary>Reads an error body, up to a size limit and without the trailing newline.</summary>
    public static async Task<string> ReadErrorAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        byte[] text = new byte[ErrorBytesMax];
        await using Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        int length = await body.ReadAtLeastAsync(text, text.Length, throwOnEndOfStream: false, cancellationToken);
        return System.Text.Encoding.UTF8.GetString(text, 0, length).TrimEnd('\n');
    }
}
