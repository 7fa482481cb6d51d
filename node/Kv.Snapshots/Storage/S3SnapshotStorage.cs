using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Kv.Snapshots;

/// <summary>Stores a snapshot as an S3 object, with the label in the object's metadata. It uses a multipart upload with
/// one part in memory at a time, and the object appears when the upload completes. The SDK retries transient errors a
/// limited number of times, with backoff.</summary>
internal sealed class S3SnapshotStorage : ISnapshotStorage
{
    private const string OwnerKey = "x-amz-meta-kv-owner";
    private const string Sha256Key = "x-amz-meta-kv-sha256";
    private const string RevisionKey = "x-amz-meta-kv-revision";
    private const int PartsMax = 10_000;

    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    private readonly AmazonS3Client _client;
    private readonly S3Settings _settings;
    private readonly string _bucket;
    private readonly string _key;
    private bool _wasLookupDenied;

    private S3SnapshotStorage(AmazonS3Client client, S3Settings settings, string bucket, string key)
    {
        _client = client;
        _settings = settings;
        _bucket = bucket;
        _key = key;
        Location = $"s3://{bucket}/{key}";
    }

    public string Location { get; }

    public static S3SnapshotStorage Open(string bucket, string key, S3Settings settings)
    {
        string region = settings.Region ?? "us-east-1";
        var connections = new S3Connections();
        var config = new AmazonS3Config
        {
            MaxErrorRetry = settings.RetryMax,
            RetryMode = RequestRetryMode.Standard,
            HttpClientFactory = connections,

            // Some S3-compatible services do not support the newer checksums. The request signature already covers the
            // payload.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (settings.Endpoint is { } endpoint)
        {
            config.ServiceURL = endpoint;
            config.AuthenticationRegion = region;
            config.ForcePathStyle = true;
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        return new S3SnapshotStorage(
            new AmazonS3Client(S3Credentials.Find(region, connections), config), settings, bucket, key);
    }

    public Task<StoredSnapshotInfo?> FindAsync(CancellationToken cancellationToken) => CallAsync("look up", async () =>
    {
        try
        {
            GetObjectMetadataResponse response = await _client.GetObjectMetadataAsync(_bucket, _key, cancellationToken);
            return new StoredSnapshotInfo(
                response.ContentLength,
                response.Metadata[OwnerKey],
                response.Metadata[Sha256Key],
                long.TryParse(response.Metadata[RevisionKey], CultureInfo.InvariantCulture, out long revision)
                    ? revision
                    : null);
        }
        catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.NotFound && !IsBucketMissing(fault))
        {
            return null;
        }
        catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.Forbidden)
        {
            // Without s3:ListBucket, S3 answers 403 for a missing object.
            _wasLookupDenied = await IsAccessDeniedAsync(cancellationToken);
            if (!_wasLookupDenied)
                throw;
            return null;
        }
    });

    public async Task<Stream> ReadAsync(CancellationToken cancellationToken)
    {
        GetObjectMetadataResponse response = await CallAsync("read", async () =>
        {
            try
            {
                return await _client.GetObjectMetadataAsync(_bucket, _key, cancellationToken);
            }
            catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.NotFound)
            {
                throw new FileNotFoundException($"{Location}: no such object", Location);
            }
            catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.Forbidden)
            {
                throw new IOException($"{Location}: no such object, or the credentials lack s3:GetObject", fault);
            }
        });
        return new S3ReadStream(ReadFromAsync, response.ContentLength, _settings.RetryMax);

        Task<Stream> ReadFromAsync(long offset, CancellationToken cancelled) => CallAsync("read", async () =>
        {
            var request = new GetObjectRequest
            {
                BucketName = _bucket,
                Key = _key,
                EtagToMatch = response.ETag,

                // Use a range even at offset 0. For a whole object, the SDK verifies the ETag as an MD5, which fails on
                // services with other ETags. The snapshot has its own checksum.
                ByteRange = new ByteRange(offset, response.ContentLength - 1),
            };
            return (await _client.GetObjectAsync(request, cancelled)).ResponseStream;
        });
    }

    public SnapshotDraft OpenDraft(string scratchFile) => SnapshotDraft.Open(scratchFile);

    public async Task PutAsync(SnapshotDraft draft, SnapshotLabel label, CancellationToken cancellationToken)
    {
        StoredSnapshotInfo? info = await FindForChangeAsync(cancellationToken);
        ForeignSnapshotException.ThrowIfForeign(Location, info, label.OwnerUid);
        if (info is not null)
            return;

        await AbortUploadsAsync(cancellationToken);
        await CallAsync("write", async () =>
        {
            draft.File.Position = 0;
            string upload = await BeginAsync(label, cancellationToken);
            try
            {
                List<PartETag> parts = await UploadAsync(upload, draft.File, label.Size, cancellationToken);
                await CompleteAsync(upload, parts, cancellationToken);
            }
            catch (Exception fault) when (IsS3Error(fault) || fault is IOException or OperationCanceledException)
            {
                await AbortAsync(upload);
                throw;
            }

            return true;
        });

        // The response to the completion request may have been lost, so check what is actually stored.
        info = await FindAsync(cancellationToken);
        ForeignSnapshotException.ThrowIfForeign(Location, info, label.OwnerUid);
        if (info?.Size != label.Size)
            throw new IOException($"{Location} has {info?.Size ?? 0} bytes after the upload, expected {label.Size}");
    }

    public async Task DeleteAsync(string ownerUid, CancellationToken cancellationToken)
    {
        StoredSnapshotInfo? info = await FindForChangeAsync(cancellationToken);
        bool isForeign = info is not null && info.OwnerUid != ownerUid;
        if (isForeign)
            return; // pending uploads may belong to the other owner too
        await AbortUploadsAsync(cancellationToken);
        if (info is not null)
            await CallAsync("delete", async () => await _client.DeleteObjectAsync(_bucket, _key, cancellationToken));
    }

    /// <summary>Reports the URL and time of every object whose key starts with this storage's key.</summary>
    public async Task ListAsync(Action<string, DateTime> onFound, CancellationToken cancellationToken)
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _key };
        do
        {
            ListObjectsV2Response page =
                await CallAsync("list", () => _client.ListObjectsV2Async(request, cancellationToken));
            foreach (S3Object stored in page.S3Objects ?? [])
                onFound($"s3://{_bucket}/{stored.Key}", stored.LastModified?.ToUniversalTime() ?? DateTime.UnixEpoch);
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
    }

    public void Dispose() => _client.Dispose();

    /// <summary>A HEAD response has no body, so a GET is needed to distinguish a missing permission from invalid
    /// credentials.</summary>
    private async Task<bool> IsAccessDeniedAsync(CancellationToken cancellationToken)
    {
        try
        {
            var request = new GetObjectRequest { BucketName = _bucket, Key = _key, ByteRange = new ByteRange(0, 0) };
            (await _client.GetObjectAsync(request, cancellationToken)).Dispose();
            return false;
        }
        catch (AmazonS3Exception fault) when (fault.ErrorCode == "AccessDenied")
        {
            return true;
        }
    }

    /// <summary>Like <see cref="FindAsync"/>, but never mistakes an unreadable object for a missing one, which could
    /// get a backup overwritten. After a 403, it writes and reads a test object next to the snapshot to confirm that
    /// reading is allowed.</summary>
    private async Task<StoredSnapshotInfo?> FindForChangeAsync(CancellationToken cancellationToken)
    {
        StoredSnapshotInfo? info = await FindAsync(cancellationToken);
        if (info is not null || !_wasLookupDenied)
            return info;
        string key = $"{_key}.access-check";
        await CallAsync("write next to", () => _client.PutObjectAsync(
            new PutObjectRequest { BucketName = _bucket, Key = key, ContentBody = "kv", UseChunkEncoding = false },
            cancellationToken));
        try
        {
            await CallAsync(
                "confirm the permission s3:GetObject for",
                () => _client.GetObjectMetadataAsync(_bucket, key, cancellationToken));
        }
        finally
        {
            await TryDeleteAsync(key, cancellationToken);
        }

        return await FindAsync(cancellationToken); // The permission may have been granted only just now.
    }

    private async Task TryDeleteAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            await _client.DeleteObjectAsync(_bucket, key, cancellationToken);
        }
        catch (Exception fault) when (IsS3Error(fault))
        {
            // Credentials without delete permission can still take snapshots.
        }
    }

    private async Task<string> BeginAsync(SnapshotLabel label, CancellationToken cancellationToken)
    {
        var request = new InitiateMultipartUploadRequest { BucketName = _bucket, Key = _key };
        request.Metadata[OwnerKey] = label.OwnerUid;
        request.Metadata[Sha256Key] = label.Sha256;
        request.Metadata[RevisionKey] = label.Revision.ToString(CultureInfo.InvariantCulture);
        return (await _client.InitiateMultipartUploadAsync(request, cancellationToken)).UploadId;
    }

    private async Task<List<PartETag>> UploadAsync(
        string upload, Stream content, long size, CancellationToken cancellationToken)
    {
        List<PartETag> parts = [];
        byte[] buffer = new byte[Math.Max(_settings.PartBytes, (size / PartsMax) + 1)];
        long sent = 0;
        while (true)
        {
            int length =
                await content.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
            sent += length;
            if (length == 0 || sent > size)
                break;
            using var part = new MemoryStream(buffer, 0, length, writable: false);
            UploadPartResponse answer = await _client.UploadPartAsync(
                new UploadPartRequest
                {
                    BucketName = _bucket,
                    Key = _key,
                    UploadId = upload,
                    PartNumber = parts.Count + 1,
                    PartSize = length,
                    InputStream = part,
                    UseChunkEncoding = false,
                    MD5Digest = ContentMd5(buffer.AsSpan(0, length)),
                },
                cancellationToken);
            parts.Add(new PartETag(parts.Count + 1, answer.ETag));
        }

        return sent == size
            ? parts
            : throw new IOException($"{Location}: the snapshot has {sent} bytes, expected {size}");
    }

    private async Task CompleteAsync(string upload, List<PartETag> parts, CancellationToken cancellationToken)
    {
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = _bucket,
            Key = _key,
            UploadId = upload,
            PartETags = parts,
            IfNoneMatch = "*", // An object that appeared during the upload must not be replaced.
        };
        try
        {
            await _client.CompleteMultipartUploadAsync(request, cancellationToken);
        }
        catch (AmazonS3Exception fault) when (
            fault.StatusCode == HttpStatusCode.NotImplemented || fault.ErrorCode == "NotImplemented")
        {
            // Without conditional writes, the best protection is to look again just before writing.
            request.IfNoneMatch = null;
            if (await FindForChangeAsync(cancellationToken) is null)
                await _client.CompleteMultipartUploadAsync(request, cancellationToken);
            else
                await AbortAsync(upload);
        }
    }

    private async Task AbortAsync(string upload)
    {
        try
        {
            using var limit = new CancellationTokenSource(CallLimit);
            await _client.AbortMultipartUploadAsync(_bucket, _key, upload, limit.Token);
        }
        catch (Exception fault) when (IsS3Error(fault) || fault is OperationCanceledException)
        {
            // Report the original error instead. The next attempt finds this upload and aborts it.
        }
    }

    /// <summary>Aborts uploads left by killed attempts. Their parts would otherwise be stored and billed indefinitely.
    /// </summary>
    private async Task AbortUploadsAsync(CancellationToken cancellationToken)
    {
        try
        {
            ListMultipartUploadsResponse uploads = await _client.ListMultipartUploadsAsync(
                new ListMultipartUploadsRequest { BucketName = _bucket, Prefix = _key }, cancellationToken);
            foreach (MultipartUpload left in (uploads.MultipartUploads ?? []).Where(each => each.Key == _key))
                await _client.AbortMultipartUploadAsync(_bucket, _key, left.UploadId, cancellationToken);
        }
        catch (AmazonServiceException)
        {
            // Listing uploads may be unsupported or forbidden. That must not prevent the snapshot.
        }
    }

    // S3 requires MD5 here, to detect transfer errors.
#pragma warning disable CA5351
    private static string ContentMd5(ReadOnlySpan<byte> part) => Convert.ToBase64String(MD5.HashData(part));
#pragma warning restore CA5351

    private async Task<T> CallAsync<T>(string verb, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception fault) when (IsS3Error(fault))
        {
            throw new IOException($"could not {verb} {Location}: {fault.Message}", fault);
        }
    }

    private static bool IsS3Error(Exception fault) =>
        fault is AmazonServiceException or AmazonClientException or WebException or HttpRequestException
            or TimeoutException or OperationCanceledException { InnerException: TimeoutException }
            or ArgumentOutOfRangeException; // thrown by the SDK for unexpected headers

    private static bool IsBucketMissing(AmazonS3Exception fault) => fault.ErrorCode == "NoSuchBucket";
}
