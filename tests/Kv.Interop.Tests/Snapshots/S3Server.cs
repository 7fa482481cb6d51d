using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Kv.Testing;

namespace Kv.Interop.Tests.Snapshots;

/// <summary>An <see cref="S3rver"/> with helpers to inspect its objects.</summary>
public sealed class S3Server : IDisposable
{
    private readonly S3rver _store;
    private readonly AmazonS3Client _client;

    private S3Server(S3rver store)
    {
        _store = store;
        _client = new AmazonS3Client(new BasicAWSCredentials(S3rver.Id, S3rver.Secret), new AmazonS3Config
        {
            ServiceURL = $"http://{store.Address}",
            AuthenticationRegion = "us-east-1",
            ForcePathStyle = true,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
        });
    }

    /// <summary>"host:port".</summary>
    public string Address => _store.Address;

    public static async Task<S3Server> StartAsync() => new(await S3rver.StartAsync());

    /// <summary>An object's size in bytes; null if it does not exist.</summary>
    public async Task<long?> SizeOfAsync(string key)
    {
        try
        {
            return (await _client.GetObjectMetadataAsync(S3rver.Bucket, key)).ContentLength;
        }
        catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    /// <summary>Uploads an object as an unrelated client would.</summary>
    public Task PutAsync(string key, string text) => _client.PutObjectAsync(new PutObjectRequest
    {
        BucketName = S3rver.Bucket,
        Key = key,
        ContentBody = text,
        UseChunkEncoding = false,
    });

    public async Task<string> ReadAsync(string key)
    {
        using GetObjectResponse found = await _client.GetObjectAsync(new GetObjectRequest
        {
            BucketName = S3rver.Bucket,
            Key = key,
        });
        using var reader = new StreamReader(found.ResponseStream);
        return await reader.ReadToEndAsync();
    }

    public void Dispose()
    {
        _client.Dispose();
        _store.Dispose();
    }
}
