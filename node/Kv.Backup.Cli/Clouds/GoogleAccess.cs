using Google.Apis.Auth.OAuth2;
using Google.Apis.Http;
using Google.Apis.Services;
using Google.Apis.Storage.v1;
using Kv.Primitives;

namespace Kv.Backup.Cli.Clouds;

/// <summary>Connects to Google Cloud Storage with a service account's key, a credentials file, or the metadata server,
/// through which GKE provides a pod's workload identity.</summary>
internal static class GoogleAccess
{
    private const string KeyVariable = "GOOGLE_CREDENTIALS_JSON";

    public static StorageService Connect(StoreSettings settings)
    {
        var clients = new Clients(new StoreConnections(settings, "GCS_CA_PEM"));
        return new StorageService(new BaseClientService.Initializer
        {
            ApplicationName = "kv-backup",
            BaseUri = settings.Endpoint is { } endpoint ? $"{endpoint.TrimEnd('/')}/storage/v1/" : null,
            HttpClientInitializer = FindCredential(settings)
                .CreateScoped(StorageService.Scope.DevstorageReadWrite).CreateWithHttpClientFactory(clients),
            HttpClientFactory = clients,
            HttpClientTimeout = settings.CallLimit,
            GZipEnabled = false,
            DefaultExponentialBackOffPolicy = ExponentialBackOffPolicy.None, // GoogleStore does the retries.
        });
    }

    private static GoogleCredential FindCredential(StoreSettings settings)
    {
        try
        {
            // Other kinds of credentials can name files and URLs to read, so a Secret may hold only this kind.
            if (settings.Variable(KeyVariable) is { } json)
            {
                // With self-signed JWTs, Google's token service does not have to be reachable.
                return CredentialFactory.FromJson<ServiceAccountCredential>(json)
                    .WithUseJwtAccessWithScopes(true).ToGoogleCredential();
            }

            return Environment.GetEnvironmentVariable("GOOGLE_APPLICATION_CREDENTIALS") is null or ""
                ? GoogleCredential.FromComputeCredential()
                : GoogleCredential.GetApplicationDefault();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The package has no common type for a malformed key, and its messages may quote the key.
            throw new CommandFailedException(
                $"invalid Google credentials ({fault.GetType().Name}): {KeyVariable} (credentials.json in the Secret) "
                + "must be a service account's key, and GOOGLE_APPLICATION_CREDENTIALS a credentials file");
        }
    }

    private sealed class Clients(StoreConnections connections) : HttpClientFactory
    {
        protected override HttpMessageHandler CreateHandler(CreateHttpClientArgs args) => connections.CreateHandler();
    }
}
