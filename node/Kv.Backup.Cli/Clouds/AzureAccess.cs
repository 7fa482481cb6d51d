using Azure;
using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Kv.Primitives;

namespace Kv.Backup.Cli.Clouds;

/// <summary>Connects to a container with an account key, a SAS token, or a workload identity. The SDK's default
/// credential chain is not used, because it falls back to the host's identity.</summary>
internal static class AzureAccess
{
    public static BlobContainerClient Connect(string container, StoreSettings settings, HttpClient http)
    {
        string account = settings.Account ?? throw new CommandFailedException("azblob:// needs --azure-account");
        string service = settings.Endpoint?.TrimEnd('/') ?? $"https://{account}.blob.core.windows.net";
        var url = new Uri($"{service}/{container}");
        BlobClientOptions options = Configure(new BlobClientOptions(), settings, http);
        if (settings.Variable("AZURE_STORAGE_KEY") is { } key)
        {
            return Convert.TryFromBase64String(key, new byte[key.Length], out _)
                ? new BlobContainerClient(url, new StorageSharedKeyCredential(account, key), options)
                : throw new CommandFailedException("AZURE_STORAGE_KEY (accountKey in the Secret) must be base64");
        }

        if (settings.Variable("AZURE_STORAGE_SAS_TOKEN") is { } token)
            return new BlobContainerClient(url, new AzureSasCredential(token), options);
        if (Environment.GetEnvironmentVariable("AZURE_FEDERATED_TOKEN_FILE") is null or "")
        {
            throw new CommandFailedException(
                "no Azure credentials: set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN (credentialsSecret in "
                + "Kubernetes), or use a service account that has a workload identity");
        }

        if (url.Scheme != Uri.UriSchemeHttps)
            throw new CommandFailedException($"a workload identity needs an HTTPS endpoint, not {url}");

        // The cluster's webhook names the authority, so there is no need to ask Microsoft's public cloud about it.
        var identity = new WorkloadIdentityCredential(
            Configure(new WorkloadIdentityCredentialOptions { DisableInstanceDiscovery = true }, settings, http));
        return new BlobContainerClient(url, identity, options);
    }

    private static T Configure<T>(T options, StoreSettings settings, HttpClient http)
        where T : ClientOptions
    {
        options.Transport = new HttpClientTransport(http);
        options.Retry.MaxRetries = settings.RetryMax;
        options.Retry.MaxDelay = TimeSpan.FromSeconds(20);
        options.Retry.NetworkTimeout = settings.CallLimit;
        return options;
    }
}
