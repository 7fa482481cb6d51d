using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Google;
using Google.Apis.Storage.v1;
using Kv.Files;
using GoogleObject = Google.Apis.Storage.v1.Data.Object;

namespace Kv.Backup.Cli.Clouds;

/// <summary>One resumable upload. The object appears with the request that states its total size, and the service
/// discards an unfinished upload after a week.
/// <para>The SDK only starts the session. This class sends the parts, so that they are retried like all other requests,
/// and a failure to read the content is not mistaken for a network error.</para></summary>
internal sealed class GoogleUpload(StorageService service, GoogleCalls calls, GoogleObject target)
{
    private const HttpStatusCode Incomplete = (HttpStatusCode)308;

    private long _stored; // as confirmed by the service
    private bool _isFinished;
    private bool _isTaken;

    /// <returns>False if the key is taken.</returns>
    public async Task<bool> RunAsync(Stream content, CancellationToken cancellationToken)
    {
        if (await calls.RunAsync("create", target.Name, () => BeginAsync(cancellationToken), cancellationToken)
            is not { } session)
        {
            return false;
        }

        using var parts = new UploadParts(content);
        uint crc = 0;
        while (!_isFinished)
        {
            bool isLast = !await parts.MoveNextAsync(cancellationToken) || parts.IsLast;
            long start = _stored;
            crc = Crc32C.Append(crc, parts.Bytes.Span);
            bool mustAsk = false;
            await calls.RunAsync("create", target.Name, SendPartAsync, cancellationToken, () => _stored);

            // After a failure, the service may have any prefix of the part.
            async Task<bool> SendPartAsync()
            {
                if (mustAsk)
                    await SendAsync(session, default, total: null, crc, cancellationToken);
                mustAsk = true;
                long end = start + parts.Bytes.Length;
                if (!_isFinished && (_stored < end || isLast))
                    await SendAsync(session, Rest(start), isLast ? end : null, crc, cancellationToken);
                return _isFinished || (_stored == end && !isLast)
                    ? true
                    : throw new HttpRequestException($"the service stored only {_stored} of {end} bytes");
            }
        }

        return !_isTaken;

        ReadOnlyMemory<byte> Rest(long start) => _stored >= start && _stored <= start + parts.Bytes.Length
            ? parts.Bytes[(int)(_stored - start)..]
            : throw new IOException($"could not create {calls.UrlOf(target.Name)}: the service lost its place");
    }

    private async Task<Uri?> BeginAsync(CancellationToken cancellationToken)
    {
        ObjectsResource.InsertMediaUpload insert =
            service.Objects.Insert(target, target.Bucket, Stream.Null, "application/octet-stream");
        insert.IfGenerationMatch = 0;
        try
        {
            return await insert.InitiateSessionAsync(cancellationToken);
        }
        catch (GoogleApiException fault) when (GoogleCalls.Has(fault, HttpStatusCode.PreconditionFailed))
        {
            return null;
        }
    }

    /// <summary>Without bytes and total, this only asks how much is stored.</summary>
    private async Task SendAsync(
        Uri session, ReadOnlyMemory<byte> bytes, long? total, uint crc, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, session);
        request.Content = new ReadOnlyMemoryContent(bytes);
        string range = bytes.IsEmpty ? "*" : $"{_stored}-{_stored + bytes.Length - 1}";
        request.Content.Headers.TryAddWithoutValidation("Content-Range", $"bytes {range}/{(object?)total ?? "*"}");
        if (total is not null)
        {
            byte[] checksum = new byte[sizeof(uint)];
            BinaryPrimitives.WriteUInt32BigEndian(checksum, crc);
            request.Headers.Add("X-Goog-Hash", $"crc32c={Convert.ToBase64String(checksum)}");
        }

        using HttpResponseMessage response = await service.HttpClient.SendAsync(request, cancellationToken);
        if (response.StatusCode == Incomplete)
        {
            _stored = response.Headers.TryGetValues("Range", out IEnumerable<string>? values)
                && RangeHeaderValue.TryParse(values.First(), out RangeHeaderValue? stored)
                    ? (stored.Ranges.First().To ?? -1) + 1
                    : 0;
            return;
        }

        _isTaken = response.StatusCode == HttpStatusCode.PreconditionFailed;
        _isFinished = _isTaken || response.IsSuccessStatusCode;
        if (!_isFinished)
            throw await GoogleCalls.ErrorOfAsync(service, response);
    }
}
