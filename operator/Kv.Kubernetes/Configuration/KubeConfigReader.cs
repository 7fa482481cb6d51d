using System.Text;
using k8s.KubeConfigModels;
using Settings = k8s.KubernetesClientConfiguration;

namespace Kv.Kubernetes.Configuration;

/// <summary>Builds the client's settings for one context of a kubeconfig, with the help of KubernetesClient. The
/// package is given only that context, because it would confuse names that differ only in case.</summary>
internal static class KubeConfigReader
{
    /// <summary>Tokens are refreshed early so that they do not expire while a request is in flight.</summary>
    private static readonly TimeSpan RefreshEarly = TimeSpan.FromSeconds(30);

    /// <exception cref="KubeConfigException">A name is undefined, or a setting is invalid.</exception>
    public static KubernetesClientConfiguration Read(K8SConfiguration config, string? context, TimeProvider time)
    {
        string name = context ?? config.CurrentContext ?? "";
        var chosen = Find(config.Contexts, each => each.Name, name, "context").ContextDetails
            ?? throw new KubeConfigException($"The context '{name}' of the kubeconfig is empty.");
        var endpoint = Find(config.Clusters, each => each.Name, chosen.Cluster, "cluster").ClusterEndpoint;
        if (endpoint is not KubeConfigCluster cluster || !IsHttpAddress(cluster.Server))
        {
            throw new KubeConfigException(
                $"The kubeconfig cluster '{chosen.Cluster}' needs a server of the form https://host:port.");
        }

        var authorities = AuthoritiesOf(cluster);
        var entry = HasAny(chosen.User) ? Find(config.Users, each => each.Name, chosen.User, "user") : null;
        var user = entry?.UserCredentials as KubeConfigUser ?? new KubeConfigUser();
        return KubernetesClientConfiguration.Of(Build(cluster, new UserCredentials(), chosen.Namespace)) with
        {
            CurrentContext = name,
            Authorities = authorities,
            Proxy = ProxyOf(cluster),
            Credential = CredentialOf(user, cluster, authorities, time),
            Impersonation = [.. ImpersonationOf(user)],
        };
    }

    private static bool IsHttpAddress(string? server) =>
        Uri.TryCreate(server, UriKind.Absolute, out var address) && address.Scheme is "http" or "https";

    private static Settings Build(ClusterEndpoint cluster, UserCredentials user, string? @namespace = null)
    {
        // The user is passed on only if its credentials are complete, because KubernetesClient refuses a user without
        // credentials, and a user name without a password.
        const string Only = "only";
        bool isComplete = HasAny(user.Token, user.ClientKeyData) || (HasAny(user.UserName) && HasAny(user.Password));
        var details = new ContextDetails { Cluster = Only, User = isComplete ? Only : null, Namespace = @namespace };
        var withoutAuthorities = new ClusterEndpoint
        {
            Server = cluster.Server,
            SkipTlsVerify = cluster.SkipTlsVerify,
            TlsServerName = cluster.TlsServerName,
        };
        var settings = Settings.BuildConfigFromConfigObject(new K8SConfiguration
        {
            CurrentContext = Only,
            Contexts = [new Context { Name = Only, ContextDetails = details }],
            Clusters = [new Cluster { Name = Only, ClusterEndpoint = withoutAuthorities }],
            Users = [new User { Name = Only, UserCredentials = user }],
        });
        settings.Username ??= user.UserName;
        return settings;
    }

    private static T Find<T>(IEnumerable<T> entries, Func<T, string> nameOf, string? name, string what) =>
        entries.FirstOrDefault(each => nameOf(each) == (name ?? "")) ?? throw new KubeConfigException(
            $"The kubeconfig has no {(HasAny(name) ? $"{what} '{name}'" : $"current {what}")}. " +
            $"Available: {string.Join(", ", entries.Select(nameOf).DefaultIfEmpty("none"))}.");

    private static TrustRoots? AuthoritiesOf(KubeConfigCluster cluster)
    {
        if (HasAny(cluster.CertificateAuthorityData))
            return TrustRoots.OfPem(Decode(cluster.CertificateAuthorityData, "certificate-authority-data"));
        return cluster.CertificateAuthority is { } path ? TrustRoots.OfFile(path) : null;
    }

    private static Uri? ProxyOf(KubeConfigCluster cluster)
    {
        if (string.IsNullOrEmpty(cluster.ProxyUrl))
            return null;
        return Uri.TryCreate(cluster.ProxyUrl, UriKind.Absolute, out var proxy)
            ? proxy
            : throw new KubeConfigException($"The kubeconfig has an invalid proxy-url, '{cluster.ProxyUrl}'.");
    }

    private static RenewedCredential CredentialOf(
        KubeConfigUser user, KubeConfigCluster cluster, TrustRoots? authorities, TimeProvider time)
    {
        if (user.AuthProvider is not null)
        {
            throw new KubeConfigException(
                "The kubeconfig user has an auth-provider, which is not supported. Use an exec plugin instead.");
        }

        bool hasCertificate = HasAny(user.ClientCertificateData, user.ClientCertificate);
        if (hasCertificate != HasAny(user.ClientKeyData, user.ClientKey))
            throw new KubeConfigException("The kubeconfig user must have both a client certificate and a key.");
        if (user.ExternalExecution is KubeConfigExec exec
            && !hasCertificate && !HasAny(user.Token, user.TokenFile, user.UserName))
        {
            return CredentialOf(ExecPlugin.From(exec, cluster, authorities?.ReadPem(), time), cluster, time);
        }

        // As in client-go, the token file wins over the inline token because it is more recent.
        return RenewedCredential.OfFiles(
            async cancelled => Build(cluster, new UserCredentials
            {
                Token = user.TokenFile is { } at ? await RenewedCredential.ReadTokenAsync(at, cancelled) : user.Token,
                UserName = user.UserName,
                Password = user.Password,
                ClientCertificateData = DataOf(user.ClientCertificateData, user.ClientCertificate),
                ClientKeyData = DataOf(user.ClientKeyData, user.ClientKey),
            }),
            time);
    }

    private static RenewedCredential CredentialOf(ExecPlugin plugin, ClusterEndpoint cluster, TimeProvider time) => new(
        async (_, cancelled) =>
        {
            var status = await plugin.RunAsync(cancelled);
            var settings = Build(cluster, new UserCredentials
            {
                Token = status.Token,
                ClientCertificateData = Encode(status.ClientCertificateData),
                ClientKeyData = Encode(status.ClientKeyData),
            });
            var life = status.ExpirationTimestamp?.ToUniversalTime() - time.GetUtcNow().UtcDateTime - RefreshEarly;
            return (RenewedCredential.Checked(settings), life ?? TimeSpan.MaxValue);
        },
        time);

    private static bool HasAny(params string?[] texts) => !texts.All(string.IsNullOrWhiteSpace);

    private static string? DataOf(string? data, string? path)
    {
        try
        {
            return HasAny(data) || path is null
                ? data
                : Encode(File.ReadAllText(path)) ?? throw new IOException($"{path} is empty.");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new KubeConfigException($"The client certificate cannot be read: {exception.Message}", exception);
        }
    }

    private static string? Encode(string? pem) =>
        string.IsNullOrEmpty(pem) ? null : Convert.ToBase64String(Encoding.ASCII.GetBytes(pem));

    private static byte[] Decode(string base64, string field)
    {
        try
        {
            return Convert.FromBase64String(base64);
        }
        catch (FormatException exception)
        {
            throw new KubeConfigException($"{field} in the kubeconfig is not valid base64.", exception);
        }
    }

    private static IEnumerable<(string Name, string Value)> ImpersonationOf(KubeConfigUser user)
    {
        if (!string.IsNullOrEmpty(user.Impersonate))
            yield return ("Impersonate-User", user.Impersonate);
        if (!string.IsNullOrEmpty(user.ImpersonateUid))
            yield return ("Impersonate-Uid", user.ImpersonateUid);
        foreach (string group in user.ImpersonateGroups ?? [])
            yield return ("Impersonate-Group", group);
        foreach ((string key, var values) in user.ImpersonateExtra ?? [])
        {
            foreach (string value in values ?? [])
                yield return ($"Impersonate-Extra-{Uri.EscapeDataString(key)}", value);
        }
    }
}
