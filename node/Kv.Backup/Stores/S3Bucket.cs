using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Xml;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;

namespace Kv.Backup;

/// <summary>The connection to an S3 bucket, and the translation of its errors. The SDK retries transient errors a
/// limited number of times, with backoff.</summary>
internal sealed class S3Bucket : IDisposable
{
    private readonly string _region;

    public S3Bucket(string name, StoreSettings settings)
    {
        string region = _region = settings.Region ?? RegionOf(settings) ?? "us-east-1";
        var connections = new StoreConnections(settings, "S3_CA_PEM", fileVariable: "AWS_CA_BUNDLE");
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
            or AuthenticationException or XmlException or FormatException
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
            throw new IOException($"could not {verb} {UrlOf(key)}: {CauseOf(fault)}", fault);
        }
    }

    public void Dispose() => Client.Dispose();

    // With a workload identity, EKS sets these variables to the region of the pod, which need not be the bucket's.
    private static string? RegionOf(StoreSettings settings) => S3Credentials.HasWorkloadIdentity
        ? null
        : settings.Variable("AWS_REGION") ?? settings.Variable("AWS_DEFAULT_REGION")
            ?? new AwsProfile(settings).Read().GetValueOrDefault("region");

    private string CauseOf(Exception fault) => fault switch
    {
        TimeoutException or OperationCanceledException => "the request timed out",
        XmlException or FormatException or AmazonUnmarshallingException =>
            "the answer is not one of S3; check the endpoint and any proxy",
        AmazonS3Exception { ErrorCode: "AuthorizationHeaderMalformed" or "PermanentRedirect" or "InvalidRegion" }
            or AmazonS3Exception { ErrorCode: "IllegalLocationConstraintException" } =>
            $"{fault.Message} (the region is {_region}; set the bucket's with --s3-region, or region in the spec)",
        AmazonS3Exception { ErrorCode: "RequestTimeTooSkewed" } => $"{fault.Message} (check this machine's clock)",
        AmazonS3Exception failed when failed.Message.Contains("No further error", StringComparison.Ordinal)
            || failed.Message.Contains("Response Body", StringComparison.Ordinal) =>
            $"HTTP status {(int)failed.StatusCode} without an S3 error; check the endpoint, and whether it needs https"
                + " or another proxy",
        HttpRequestException { InnerException: { } inner }
            when !fault.Message.Contains(inner.Message, StringComparison.Ordinal) =>
            $"{fault.Message} {inner.Message}",
        _ => fault.Message,
    };

    private sealed class Clients(StoreConnections connections) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => connections.Create();

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;
    }
}
