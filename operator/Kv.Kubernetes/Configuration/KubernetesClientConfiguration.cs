using System.Security.Cryptography;
using Settings = k8s.KubernetesClientConfiguration;

namespace Kv.Kubernetes.Configuration;

/// <summary>The API server's address, the TLS settings to verify it, and the client's credentials.</summary>
public sealed record KubernetesClientConfiguration
{
    private const string AccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

    public required Uri Host { get; init; }

    /// <summary>The default namespace.</summary>
    public string Namespace { get; init; } = "default";

    /// <summary>The CAs that verify the server's certificate. If this is null, the system's roots are used.</summary>
    public TrustRoots? Authorities { get; init; }

    public bool SkipTlsVerify { get; init; }

    /// <summary>The name expected in the server's certificate, if it differs from the host name.</summary>
    public string? TlsServerName { get; init; }

    /// <summary>If this is null, variables such as HTTPS_PROXY name the proxy.</summary>
    public Uri? Proxy { get; init; }

    internal RenewedCredential Credential { get; init; } = RenewedCredential.Anonymous;

    /// <summary>Headers that make requests run as another user.</summary>
    public IReadOnlyList<(string Name, string Value)> Impersonation { get; init; } = [];

    /// <summary>The sustained number of requests per second that the client allows itself. Watches do not
    /// count.</summary>
    public double QueriesPerSecond { get; init; } = 20;

    /// <summary>How many requests may be sent at once after a pause.</summary>
    public int Burst { get; init; } = 30;

    /// <summary>The timeout for a request, including its response. Does not apply to watches and logs.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Whether this process runs in a pod with a service account.</summary>
    public static bool IsInCluster() => Settings.IsInCluster();

    /// <summary>Uses <c>KUBECONFIG</c>, else the kubeconfig in the home directory, else the pod's service account.
    /// </summary>
    /// <exception cref="KubeConfigException">No usable configuration was found.</exception>
    public static KubernetesClientConfiguration BuildDefaultConfig()
    {
        string[] paths = KubeConfigReader.DefaultPaths();
        if (paths.Any(File.Exists))
            return KubeConfigReader.Read(paths, TimeProvider.System);
        if (IsInCluster())
            return InClusterConfig();
        throw new KubeConfigException(
            "No cluster is configured: set KUBECONFIG, write ~/.kube/config, or run in a pod with a service account.");
    }

    /// <summary>Uses the pod's service account. The token is reread as the kubelet renews it.</summary>
    /// <exception cref="KubeConfigException">The process is not in a pod with a service account.</exception>
    public static KubernetesClientConfiguration InClusterConfig()
    {
        try
        {
            return OfAccount(Settings.InClusterConfig(), AccountFolder, TimeProvider.System);
        }
        catch (Exception exception) when (IsUnreadable(exception) || IsInvalid(exception))
        {
            throw new KubeConfigException($"The pod's service account cannot be used: {exception.Message}", exception);
        }

        static bool IsUnreadable(Exception exception) => exception is IOException or UnauthorizedAccessException;

        static bool IsInvalid(Exception exception) =>
            exception is k8s.Exceptions.KubeConfigException or CryptographicException or FormatException;
    }

    /// <summary>Uses the current context of a kubeconfig.</summary>
    /// <exception cref="KubeConfigException">The file cannot be used.</exception>
    public static KubernetesClientConfiguration BuildConfigFromConfigFile(string path) =>
        KubeConfigReader.Read([path], TimeProvider.System);

    internal static KubernetesClientConfiguration OfAccount(Settings settings, string folder, TimeProvider time) =>
        Of(settings) with
        {
            Authorities = TrustRoots.OfFile(Path.Combine(folder, "ca.crt")),
            Credential = RenewedCredential.OfFiles(
                async cancelled => new Settings
                {
                    AccessToken = await RenewedCredential.ReadTokenAsync(Path.Combine(folder, "token"), cancelled),
                },
                time),
        };

    internal static KubernetesClientConfiguration Of(Settings settings) => new()
    {
        // The address must end in a slash. Otherwise, appending an API path would replace the last part of the
        // address's own path.
        Host = new Uri(settings.Host.TrimEnd('/') + "/"),
        Namespace = string.IsNullOrWhiteSpace(settings.Namespace) ? "default" : settings.Namespace.Trim(),
        SkipTlsVerify = settings.SkipTlsVerify,
        TlsServerName = settings.TlsServerName,
    };
}
