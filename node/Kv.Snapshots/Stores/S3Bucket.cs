using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;

namespace Kv.Snapshots;

/// <summary>The connection to an S3 bucket, and the translation of its errors. The SDK retries transient errors a
/// limited number of times, with backoff.</summary>
internal sealed class S3Bucket : IDisposable
{
    public S3Bucket(string name, StoreSettings settings)
    {
        string region = settings.Region ?? "us-east-1";
        var connections = new StoreConnections(settings, "S3_CA_PEM");
        var config = new AmazonS3Config
        {
            MaxErrorRetry = settings.RetryMax,
            RetryMode = RequestRetryMode.Standard,
            HttpClientFactory = new Clients(connections),
            ForcePathStyle = !(settings.IsVirtualHost ?? settings.Endpoint is null),

            // Some S3-compatible services do not support the newer checksums. The request signature already covers the
            // payload.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (settings.Endpoint is { } endpoint)
        {
            config.ServiceURL = endpoint;
            config.AuthenticationRegion = region;
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        (Name, Settings) = (name, settings);
        Client = new AmazonS3Client(S3Credentials.Find(settings, region, connections), config);
    }

    public string Name { get; }

    public StoreSettings Settings { get; }

    public AmazonS3Client Client { get; }

    public static bool IsError(Exception fault) =>
        fault is AmazonServiceException or AmazonClientException or WebException or HttpRequestException
            or HttpIOException or SocketException or IOException { InnerException: SocketException }
            or AuthenticationException
            or TimeoutException or OperationCanceledException { InnerException: TimeoutException }
            or ArgumentOutOfRangeException; // thrown by the SDK for unexpected headers

    public string UrlOf(string key) => $"s3://{Name}/{key}";

    /// <param name="right">What the call needs, for the error message.</param>
    public async Task<T> CallAsync<T>(string verb, string right, string key, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (AmazonS3Exception fault) when (fault.ErrorCode == "AccessDenied")
        {
            bool isAboutKey = fault.Message.Contains("kms:", StringComparison.Ordinal);
            throw new StoreDeniedException(
                $"could not {verb} {UrlOf(key)}", isAboutKey ? "kms:GenerateDataKey or kms:Decrypt" : right, fault);
        }
        catch (Exception fault) when (IsError(fault))
        {
            string cause = fault is TimeoutException or OperationCanceledException
                ? "the request timed out"
                : fault.Message;
            throw new IOException($"could not {verb} {UrlOf(key)}: {cause}", fault);
        }
    }

    public void Dispose() => Client.Dispose();

    private sealed class Clients(StoreConnections connections) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => connections.Create();

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;
    }
}
