using System.Net;
using System.Runtime.CompilerServices;
using Amazon.S3;
using Amazon.S3.Model;

namespace Kv.Backup;

/// <summary>A bucket of S3 or of a compatible service.</summary>
public sealed class S3Store(string name, StoreSettings settings) : IVersionedStore
{
    private const string MetadataPrefix = "x-amz-meta-";
    private const string ReadRight = "s3:GetObject";
    private const string VersionRight = "s3:GetObjectVersion";

    /// <summary>The ID of a version that was written while the bucket kept no versions.</summary>
    private const string NoVersion = "null";

    private readonly S3Bucket _bucket = new(name, settings);
    private bool _canRead;

    /// <summary>Once set, a denied listing means that the credentials have lost their rights.</summary>
    private bool _couldList;

    public bool KeepsMetadata => true;

    public string UrlOf(string key) => _bucket.UrlOf(key);

    public async IAsyncEnumerable<StoredObject> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (S3Object stored in new S3Listing(_bucket, prefix).ReadAsync(cancellationToken))
            yield return new StoredObject(stored.Key, stored.Size ?? 0, TimeOf(stored.LastModified));
        _couldList = true;
    }

    public async IAsyncEnumerable<ObjectVersion> ListVersionsAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (S3ObjectVersion row in new S3Listing(_bucket, prefix).ReadVersionsAsync(cancellationToken))
        {
            yield return new ObjectVersion(row.Key, VersionOf(row.VersionId), row.Size ?? 0, TimeOf(row.LastModified))
            {
                IsCurrent = row.IsLatest == true,
                IsDeleteMarker = row.IsDeleteMarker == true,
                Digest = row.ETag,
            };
        }
    }

    /// <summary>Without s3:ListBucket for the whole bucket, S3 denies access to a missing object. An unreadable object
    /// must not pass for a missing one, so a listing then decides. A writer may have no right to list. For it, a denial
    /// means a free name once it has read another object, and If-None-Match protects an existing one.</summary>
    public async Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            return await LookUpAsync(key, version: null, cancellationToken);
        }
        catch (StoreDeniedException denied) when (denied.Right == ReadRight)
        {
            // The rest of the method tells the two causes apart.
        }

        bool? isListed = await IsListedAsync(key, cancellationToken);
        if (isListed == true)
            return await LookUpAsync(key, version: null, cancellationToken); // It may have appeared only just now.
        if (isListed is null && (settings.OnlyReads || _couldList))
            throw MissingOrDenied(key, $"{ReadRight} or s3:ListBucket");
        if (_canRead || settings.OnlyReads)
            return null;

        await ConfirmReadingAsync(key, cancellationToken);
        return await FindAsync(key, cancellationToken); // The permission may have been granted only just now.
    }

    public Task<StoredObject?> FindVersionAsync(ObjectVersion version, CancellationToken cancellationToken) =>
        LookUpAsync(version.Key, version.Id ?? NoVersion, cancellationToken);

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken) =>
        Task.FromResult<Stream>(new ResumingStream(UrlOf(stored.Key), stored.Size, settings, (offset, canceled) =>
            _bucket.CallAsync("read", stored.IsPinned ? VersionRight : ReadRight, stored.Key, async () =>
            {
                var request = new GetObjectRequest
                {
                    BucketName = name,
                    Key = stored.Key,
                    VersionId = stored.IsPinned ? stored.Version ?? NoVersion : null,
                    EtagToMatch = stored.Tag,

                    // Use a range even at offset 0. For a whole object, the SDK verifies the ETag as an MD5, which
                    // fails on services with other ETags. The snapshot has its own checksum.
                    ByteRange = new ByteRange(offset, stored.Size - 1),
                };
                return (await _bucket.Client.GetObjectAsync(request, canceled)).ResponseStream;
            })));

    public Task<bool> CreateAsync(
        string key,
        IReadOnlyDictionary<string, string> metadata,
        Stream content,
        CancellationToken cancellationToken) => new S3Upload(_bucket, key, metadata)
        .RunAsync(content, async () => await FindAsync(key, cancellationToken) is null, cancellationToken);

    /// <summary>In a versioned bucket, only deleting the version frees space. If that is not allowed, a delete marker
    /// leaves the version to the bucket's lifecycle rules.</summary>
    public async Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        ObjectLockedException.ThrowIfLocked(UrlOf(stored.Key), stored);
        try
        {
            await DeleteAsync(stored.Key, stored.Version, cancellationToken);
        }
        catch (StoreDeniedException) when (stored.Version is not null)
        {
            await DeleteAsync(stored.Key, version: null, cancellationToken);
        }
    }

    public Task CleanAsync(string key, CancellationToken cancellationToken) =>
        S3Upload.AbortEarlierAsync(_bucket, key, cancellationToken);

    public void Dispose() => _bucket.Dispose();

    private Task<DeleteObjectResponse> DeleteAsync(string key, string? version, CancellationToken cancellationToken) =>
        _bucket.CallAsync("delete", "s3:DeleteObject", key, async () =>
        {
            try
            {
                return await _bucket.Client.DeleteObjectAsync(
                    new DeleteObjectRequest { BucketName = name, Key = key, VersionId = version }, cancellationToken);
            }
            catch (AmazonS3Exception fault) when (IsAboutLock(fault))
            {
                throw new ObjectLockedException(UrlOf(key), until: null);
            }
        });

    // Services that lock whole buckets, such as Cloudflare R2, answer with a conflict. Elsewhere only the message tells
    // a lock from a fault: the error code is a generic AccessDenied on AWS, and InvalidRequest on MinIO.
    private static bool IsAboutLock(AmazonS3Exception fault) => fault.StatusCode == HttpStatusCode.Conflict
        || fault.Message.Contains("object lock", StringComparison.OrdinalIgnoreCase)
        || fault.Message.Contains("WORM protected", StringComparison.Ordinal);

    /// <returns>Null if the credentials may not list.</returns>
    private async Task<bool?> IsListedAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (StoredObject listed in ListAsync(key, cancellationToken))
            {
                if (listed.Key == key)
                    return true;
            }

            return false;
        }
        catch (StoreDeniedException)
        {
            return null;
        }
    }

    private StoreDeniedException MissingOrDenied(string key, string rights) =>
        new($"{UrlOf(key)}: no such object, or it cannot be read", rights, cause: null);

    private Task<StoredObject?> LookUpAsync(string key, string? version, CancellationToken cancellationToken) =>
        _bucket.CallAsync("look up", version is null ? ReadRight : VersionRight, key, async () =>
        {
            try
            {
                StoredObject found = Describe(key, await HeadAsync(key, version, cancellationToken));
                _canRead = true;
                return found with { IsPinned = version is not null };
            }
            catch (AmazonS3Exception fault) when (
                fault.StatusCode == HttpStatusCode.NotFound && fault.ErrorCode != "NoSuchBucket")
            {
                return null;
            }
        });

    private async Task<GetObjectMetadataResponse> HeadAsync(
        string key, string? version, CancellationToken cancellationToken)
    {
        try
        {
            return await _bucket.Client.GetObjectMetadataAsync(name, key, version, cancellationToken);
        }
        catch (AmazonS3Exception fault) when ((int)fault.StatusCode is 301 or 400 or 401 or 403)
        {
            // A HEAD response has no body, so send a GET to learn the cause. If the cause is clock skew, the SDK
            // compensates for it, and the second HEAD succeeds.
            var request = new GetObjectRequest { BucketName = name, Key = key, VersionId = version };
            request.ByteRange = new ByteRange(0, 0);
            (await _bucket.Client.GetObjectAsync(request, cancellationToken)).Dispose();
            return await _bucket.Client.GetObjectMetadataAsync(name, key, version, cancellationToken);
        }
    }

    private async Task ConfirmReadingAsync(string key, CancellationToken cancellationToken)
    {
        string test = $"{key}.access-check";
        try
        {
            using var content = new MemoryStream("kv"u8.ToArray());
            await new S3Upload(_bucket, test, StoredObject.NoMetadata)
                .RunAsync(content, () => Task.FromResult(true), cancellationToken);
        }
        catch (StoreDeniedException denied)
        {
            throw MissingOrDenied(key, $"s3:ListBucket and {denied.Right}, and perhaps {ReadRight}");
        }

        StoredObject? found = null;
        try
        {
            found = await LookUpAsync(test, version: null, cancellationToken);
            _canRead = true; // A missing object was reported as such.
        }
        finally
        {
            await TryDeleteAsync(found ?? new StoredObject(test, 0, default), cancellationToken);
        }
    }

    private async Task TryDeleteAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        try
        {
            await DeleteAsync(stored, cancellationToken);
        }
        catch (IOException)
        {
            // Credentials without delete permission can still take snapshots.
        }
    }

    private static StoredObject Describe(string key, GetObjectMetadataResponse response) =>
        new(key, response.ContentLength, TimeOf(response.LastModified))
        {
            Metadata = response.Metadata.Keys.ToDictionary(
                each => each[MetadataPrefix.Length..].ToLowerInvariant(), each => response.Metadata[each]),
            Tag = response.ETag,
            Version = VersionOf(response.VersionId),
            LockedUntil = response.ObjectLockRetainUntilDate?.ToUniversalTime(),
            IsHeld = response.ObjectLockLegalHoldStatus == ObjectLockLegalHoldStatus.On,
        };

    private static string? VersionOf(string? id) => id is null or "" or NoVersion ? null : id;

    private static DateTime TimeOf(DateTime? time) => time?.ToUniversalTime() ?? DateTime.UnixEpoch;
}
