using System.Net;
using Amazon.S3;
using Amazon.S3.Model;

namespace Kv.Backup;

/// <summary>Creates one S3 object: with a single request if it is small, and otherwise in parts.</summary>
internal sealed class S3Upload(S3Bucket bucket, string key, IReadOnlyDictionary<string, string> metadata)
{
    private ServerSideEncryptionMethod? Encryption =>
        bucket.Settings.KmsKey is null ? null : ServerSideEncryptionMethod.AWSKMS;

    /// <param name="isFree">Checks that the key is unused just before the object is committed. It is the only
    /// protection on services that reject or ignore If-None-Match.</param>
    /// <returns>False if the key is taken.</returns>
    public async Task<bool> RunAsync(Stream content, Func<Task<bool>> isFree, CancellationToken cancellationToken)
    {
        using var parts = new UploadParts(content);
        await parts.MoveNextAsync(cancellationToken);
        if (parts.IsLast)
            return await CommitAsync(isFree, condition => PutAsync(parts, condition, cancellationToken));

        await AbortEarlierAsync(bucket, key, cancellationToken);
        string upload = await CallAsync(() => BeginAsync(cancellationToken));
        bool isCreated = false;
        try
        {
            List<PartETag> sent = [];
            do
            {
                sent.Add(await CallAsync(() => SendAsync(upload, parts, cancellationToken)));
            }
            while (await parts.MoveNextAsync(cancellationToken));

            var request = new CompleteMultipartUploadRequest
            {
                BucketName = bucket.Name,
                Key = key,
                UploadId = upload,
                PartETags = sent,
            };
            return isCreated = await CommitAsync(isFree, condition =>
            {
                request.IfNoneMatch = condition;
                return bucket.Client.CompleteMultipartUploadAsync(request, cancellationToken);
            });
        }
        finally
        {
            if (!isCreated)
                await AbortAsync(upload);
        }
    }

    /// <summary>Aborts uploads left by killed attempts. Their parts would otherwise be stored and billed indefinitely.
    /// </summary>
    public static async Task AbortEarlierAsync(S3Bucket bucket, string key, CancellationToken cancellationToken)
    {
        try
        {
            ListMultipartUploadsResponse uploads = await bucket.Client.ListMultipartUploadsAsync(
                new ListMultipartUploadsRequest { BucketName = bucket.Name, Prefix = key }, cancellationToken);
            foreach (MultipartUpload left in (uploads.MultipartUploads ?? []).Where(each => each.Key == key))
                await bucket.Client.AbortMultipartUploadAsync(bucket.Name, key, left.UploadId, cancellationToken);
        }
        catch (Exception fault) when (S3Bucket.IsError(fault))
        {
            // Listing uploads may be unsupported or forbidden. That must not prevent the snapshot.
        }
    }

    private Task<bool> CommitAsync(Func<Task<bool>> isFree, Func<string?, Task> send) => CallAsync(async () =>
    {
        for (string? condition = "*"; await isFree(); condition = null)
        {
            try
            {
                await send(condition);
                return true;
            }
            catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.PreconditionFailed)
            {
                return false;
            }
            catch (AmazonS3Exception fault) when (condition is not null
                && (fault.StatusCode == HttpStatusCode.NotImplemented || fault.ErrorCode == "NotImplemented"))
            {
                // Look again, and send the request without the condition.
            }
        }

        return false;
    });

    private async Task PutAsync(UploadParts parts, string? condition, CancellationToken cancellationToken)
    {
        using MemoryStream body = parts.Open();
        var request = new PutObjectRequest
        {
            BucketName = bucket.Name,
            Key = key,
            InputStream = body,
            UseChunkEncoding = false,
            MD5Digest = Convert.ToBase64String(parts.ComputeMd5()),
            IfNoneMatch = condition,
            ServerSideEncryptionMethod = Encryption,
            ServerSideEncryptionKeyManagementServiceKeyId = bucket.Settings.KmsKey,
        };
        AddMetadata(request.Metadata);
        await bucket.Client.PutObjectAsync(request, cancellationToken);
    }

    private async Task<string> BeginAsync(CancellationToken cancellationToken)
    {
        var request = new InitiateMultipartUploadRequest
        {
            BucketName = bucket.Name,
            Key = key,
            ServerSideEncryptionMethod = Encryption,
            ServerSideEncryptionKeyManagementServiceKeyId = bucket.Settings.KmsKey,
        };
        AddMetadata(request.Metadata);
        return (await bucket.Client.InitiateMultipartUploadAsync(request, cancellationToken)).UploadId;
    }

    private async Task<PartETag> SendAsync(string upload, UploadParts parts, CancellationToken cancellationToken)
    {
        using MemoryStream body = parts.Open();
        var request = new UploadPartRequest
        {
            BucketName = bucket.Name,
            Key = key,
            UploadId = upload,
            PartNumber = parts.Number,
            PartSize = body.Length,
            InputStream = body,
            UseChunkEncoding = false,
            MD5Digest = Convert.ToBase64String(parts.ComputeMd5()),
        };
        return new PartETag(parts.Number, (await bucket.Client.UploadPartAsync(request, cancellationToken)).ETag);
    }

    private async Task AbortAsync(string upload)
    {
        try
        {
            using var limit = new CancellationTokenSource(bucket.Settings.CallLimit);
            await bucket.Client.AbortMultipartUploadAsync(bucket.Name, key, upload, limit.Token);
        }
        catch (Exception fault) when (S3Bucket.IsError(fault) || fault is OperationCanceledException)
        {
            // Report the original error instead. The next attempt finds this upload and aborts it.
        }
    }

    private void AddMetadata(MetadataCollection target)
    {
        foreach ((string name, string value) in metadata)
            target[name] = value;
    }

    private Task<T> CallAsync<T>(Func<Task<T>> call) => bucket.CallAsync("write", "s3:PutObject", key, call);
}
