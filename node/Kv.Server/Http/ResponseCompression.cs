using System.IO.Compression;
using System.Net.Http.Headers;
using Kv.Primitives;

namespace Kv.Server.Http;

/// <summary>Compresses a response for a client that asks for gzip, as Prometheus does.</summary>
internal static class ResponseCompression
{
    private const string Gzip = "gzip";
    private const string Accepted = "Accept-Encoding";

    // Metrics are so repetitive that higher levels save few bytes.
    private static readonly ZLibCompressionOptions Quick = new() { CompressionLevel = 2 };

    public static async ValueTask<PlainResponse> ApplyAsync(PlainRequest request, PlainResponse response)
    {
        if (!request.Header(Accepted).Split(',').Any(AllowsGzip))
            return response;

        // The lane limits how many compressors, with their native memory, exist at once.
        await BulkLane.Shared;
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, Quick))
            gzip.Write(response.Body.Span);
        return (response with { Body = packed.ToArray() }).With("Content-Encoding", Gzip).With("Vary", Accepted);
    }

    private static bool AllowsGzip(string item) => StringWithQualityHeaderValue.TryParse(item, out var coding)
        && coding.Quality is not 0 && coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase);
}
