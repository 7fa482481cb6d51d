using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Azure;
using Azure.Identity;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using Kv.Primitives;
using Microsoft.Identity.Client;

namespace Kv.Backup.Cli.Clouds;

/// <summary>A container of Azure Blob Storage. A blob appears when its list of blocks is committed, and the service
/// discards uncommitted blocks after a week. Metadata names cannot contain hyphens, so they get underscores.</summary>
public sealed class AzureStore : IVersionedStore
{
    private readonly StoreSettings _settings;
    private readonly HttpClient _http;
    private readonly BlobContainerClient _container;

    public AzureStore(string container, StoreSettings settings)
    {
        _settings = settings;
        _http = new StoreConnections(settings, "AZURE_CA_PEM").Create();
        _container = AzureAccess.Connect(container, settings, _http);
        Root = $"azblob://{container}/";
    }

    public bool KeepsMetadata => true;

    private string Root { get; }

    public string UrlOf(string key) => Root + key;

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, BlobStates.None, cancellationToken).Select(Describe);

    public IAsyncEnumerable<ObjectVersion> ListVersionsAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, BlobStates.Version, cancellationToken).Select(DescribeVersion);

    public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken) =>
        CallAsync("read", key, () => LookUpAsync(key, version: null, cancellationToken), cancellationToken);

    public Task<StoredObject?> FindVersionAsync(ObjectVersion version, CancellationToken cancellationToken) =>
        CallAsync(
            "read", version.Key, () => LookUpAsync(version.Key, version.Id, cancellationToken), cancellationToken);

    public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken) =>
        Task.FromResult<Stream>(new ResumingStream(UrlOf(stored.Key), stored.Size, _settings, (offset, canceled) =>
            CallAsync("read", stored.Key, () => DownloadAsync(stored, offset, canceled), canceled)));

    public async Task<bool> CreateAsync(
        string key, IReadOnlyDictionary<string, string> metadata, Stream content, CancellationToken cancellationToken)
    {
        BlockBlobClient blob = _container.GetBlockBlobClient(key);
        using var parts = new UploadParts(content);

        // All writers of a blob share its uncommitted blocks, so each uses IDs of its own.
        string writer = RandomNumberGenerator.GetHexString(16);
        List<string> blocks = [];
        while (await parts.MoveNextAsync(cancellationToken))
        {
            using MemoryStream body = parts.Open();
            string id = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{writer}{parts.Number:d8}"));
            if (body.Length == 0)
                break;
            byte[] md5 = parts.ComputeMd5();
            if (!await TryWriteAsync(() => blob.StageBlockAsync(id, body, md5, null, null, cancellationToken)))
                return false;
            blocks.Add(id);
        }

        var options = new CommitBlockListOptions
        {
            Metadata = metadata.ToDictionary(each => each.Key.Replace('-', '_'), each => each.Value),
            Conditions = new BlobRequestConditions { IfNoneMatch = ETag.All },
        };
        return await TryWriteAsync(() => blob.CommitBlockListAsync(blocks, options, cancellationToken));

        Task<bool> TryWriteAsync(Func<Task> write) =>
            CallAsync("write", key, () => IsFreeAsync(write), cancellationToken);
    }

    public async Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken)
    {
        ObjectLockedException.ThrowIfLocked(UrlOf(stored.Key), stored);
        BlobClient blob = _container.GetBlobClient(stored.Key);
        var same = new BlobRequestConditions { IfMatch = stored.Tag is null ? null : new ETag(stored.Tag) };
        await CallAsync(
            "delete",
            stored.Key,
            () => blob.DeleteIfExistsAsync(conditions: same, cancellationToken: cancellationToken),
            cancellationToken);
        if (stored.Version is null)
            return;
        try
        {
            // With versioning, the blob has only become an earlier version.
            await CallAsync(
                "delete",
                stored.Key,
                () => blob.WithVersion(stored.Version).DeleteIfExistsAsync(cancellationToken: cancellationToken),
                cancellationToken);
        }
        catch (StoreDeniedException)
        {
            // Without the permission to delete versions, the account's lifecycle rules must remove the version.
        }
    }

    public Task CleanAsync(string key, CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _http.Dispose();

    private static async Task<bool> IsFreeAsync(Func<Task> write)
    {
        try
        {
            await write();
            return true;
        }
        catch (RequestFailedException fault) when (
            fault.ErrorCode is "BlobAlreadyExists" or "ConditionNotMet" || IsLocked(fault))
        {
            return false;
        }
    }

    private static bool IsLocked(RequestFailedException fault) =>
        fault.ErrorCode is "BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold";

    private static StoredObject Describe(BlobItem blob) => new(
        blob.Name, blob.Properties.ContentLength ?? 0, blob.Properties.LastModified?.UtcDateTime ?? DateTime.UnixEpoch);

    // A version's ID is its time, and more exact than Last-Modified. There is no digest: a writer can state any MD5.
    private static ObjectVersion DescribeVersion(BlobItem blob)
    {
        StoredObject file = Describe(blob);
        return new(file.Key, blob.VersionId, file.Size, TimeText.ParseTime(blob.VersionId ?? "") ?? file.Time)
        {
            IsCurrent = blob.VersionId is null || blob.IsLatestVersion == true,
        };
    }

    private async IAsyncEnumerable<BlobItem> ListAsync(
        string prefix, BlobStates states, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using IAsyncEnumerator<BlobItem> blobs = _container
            .GetBlobsAsync(new GetBlobsOptions { Prefix = prefix, States = states }, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        while (await CallAsync("list", prefix, () => blobs.MoveNextAsync().AsTask(), cancellationToken))
            yield return blobs.Current;
    }

    private BlobClient BlobOf(string key, string? version) =>
        version is null ? _container.GetBlobClient(key) : _container.GetBlobClient(key).WithVersion(version);

    private async Task<StoredObject?> LookUpAsync(string key, string? version, CancellationToken cancellationToken)
    {
        try
        {
            BlobProperties blob = await BlobOf(key, version).GetPropertiesAsync(cancellationToken: cancellationToken);
            return new StoredObject(key, blob.ContentLength, blob.LastModified.UtcDateTime)
            {
                Metadata = blob.Metadata.ToDictionary(
                    each => each.Key.Replace('_', '-').ToLowerInvariant(), each => each.Value),
                Tag = blob.ETag.ToString("H"),
                Version = version ?? blob.VersionId,
                IsPinned = version is not null,
                LockedUntil = blob.ImmutabilityPolicy?.ExpiresOn?.UtcDateTime,
                IsHeld = blob.HasLegalHold,
            };
        }
        catch (RequestFailedException fault) when (
            fault.Status == (int)HttpStatusCode.NotFound && fault.ErrorCode != "ContainerNotFound")
        {
            return null;
        }
    }

    private async Task<Stream> DownloadAsync(StoredObject stored, long offset, CancellationToken cancellationToken)
    {
        var options = new BlobDownloadOptions
        {
            Range = new HttpRange(offset),
            Conditions = new BlobRequestConditions { IfMatch = new ETag(stored.Tag!) },
        };
        BlobClient blob = BlobOf(stored.Key, stored.IsPinned ? stored.Version : null);
        Response<BlobDownloadStreamingResult> response = await blob.DownloadStreamingAsync(options, cancellationToken);

        // The SDK's own stream would resume too, but reports its failures with other types.
        return response.GetRawResponse().ContentStream ?? response.Value.Content;
    }

    private async Task<T> CallAsync<T>(string verb, string key, Func<Task<T>> call, CancellationToken cancellationToken)
    {
        try
        {
            return await call();
        }
        catch (RequestFailedException fault) when (IsLocked(fault))
        {
            bool isHold = fault.ErrorCode is "BlobImmutableDueToLegalHold";
            throw new ObjectLockedException(UrlOf(key), until: null) { IsHold = isHold };
        }
        catch (RequestFailedException fault) when (fault.ErrorCode == "AuthorizationPermissionMismatch")
        {
            throw new StoreDeniedException(
                $"could not {verb} {UrlOf(key)}", $"the permission to {verb} blobs", cause: null);
        }
        catch (Exception fault) when (!cancellationToken.IsCancellationRequested && fault is RequestFailedException
            or AggregateException or AuthenticationFailedException or AuthenticationException or HttpRequestException
            or IOException or OperationCanceledException or System.Xml.XmlException)
        {
            throw new IOException($"could not {verb} {UrlOf(key)}: {CauseOf(fault)}", fault);
        }
    }

    // Keeps only the first line of the SDK's message, because the rest lists all headers of the response.
    private static string CauseOf(Exception fault) => fault switch
    {
        AggregateException attempts => CauseOf(attempts.InnerExceptions[^1]),
        AuthenticationFailedException { InnerException: MsalServiceException { ResponseBody.Length: > 0 } refused } =>
            $"the workload identity was rejected: {refused.ResponseBody.ReplaceLineEndings(" ")}",
        OperationCanceledException => "the request timed out",
        RequestFailedException { Status: > 0 } failed =>
            $"{failed.Message.Split('\n')[0].Trim()} (status {failed.Status}, {failed.ErrorCode})",
        _ => fault.Message.ReplaceLineEndings(" "),
    };
}
