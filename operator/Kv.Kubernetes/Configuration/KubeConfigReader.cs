using System.Text;
using k8s.KubeConfigModels;
using YamlDotNet.Core;
using YamlDotNet.Serialization;
using Settings = k8s.KubernetesClientConfiguration;

namespace Kv.Kubernetes.Configuration;

/// <summary>Builds the client's settings for the current context of a kubeconfig. KubernetesClient interprets the
/// entries and runs the login program. It is given only that context, because it would confuse names that differ only
/// in case.</summary>
internal static class KubeConfigReader
{
    /// <summary>Returns the paths in KUBECONFIG, or else that of the kubeconfig in the home directory.</summary>
    public static string[] DefaultPaths() => Environment.GetEnvironmentVariable("KUBECONFIG") is { Length: > 0 } listed
        ? listed.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        : [Settings.KubeConfigDefaultLocation];

    /// <param name="paths">As with kubectl, the earlier file wins, and a missing or empty file is skipped.</param>
    /// <exception cref="KubeConfigException">A file cannot be read, or a setting is invalid.</exception>
    public static KubernetesClientConfiguration Read(string[] paths, TimeProvider time)
    {
        K8SConfiguration config = CurrentContextOf(paths);
        KubeConfigUser user = UserOf(config);
        if (user.AuthProvider is not null)
        {
            throw new KubeConfigException(
                "The kubeconfig user has an auth-provider, which is not supported. Use an exec plugin instead.");
        }

        // The package joins the arguments with spaces.
        if (user.ExternalExecution is { Arguments: { } arguments } exec)
            exec.Arguments = [.. arguments.Select(Quoted)];

        Settings first = Build(config);
        return KubernetesClientConfiguration.Of(first) with
        {
            Authorities = first.SslCaCerts is null ? null : AuthoritiesOf(config),
            Proxy = ProxyOf(ClusterOf(config)),
            Impersonation = [.. ImpersonationOf(user)],
            Credential = CredentialOf(config, first, time),
        };
    }

    private static KubeConfigUser UserOf(K8SConfiguration config) =>
        config.Users.SingleOrDefault()?.UserCredentials as KubeConfigUser ?? new();

    private static KubeConfigCluster ClusterOf(K8SConfiguration config) =>
        (KubeConfigCluster)config.Clusters.Single().ClusterEndpoint;

    private static RenewedCredential CredentialOf(K8SConfiguration config, Settings first, TimeProvider time)
    {
        if (UserOf(config).ExternalExecution is null)
            return RenewedCredential.OfFiles(_ => Task.FromResult(Build(config)), time);

        // A login program runs again only once the server has rejected its credentials.
        return new RenewedCredential(LogInAsync, time);

        Task<(Settings, TimeSpan)> LogInAsync(Settings? rejected, CancellationToken _)
        {
            Settings next = rejected is null ? first : Build(config);
            return Task.FromResult((next, TimeSpan.MaxValue));
        }
    }

    private static Uri? ProxyOf(KubeConfigCluster cluster)
    {
        if (string.IsNullOrEmpty(cluster.ProxyUrl))
            return null;

        Uri? proxy = Uri.TryCreate(cluster.ProxyUrl, UriKind.Absolute, out Uri? parsed) ? parsed : null;
        if (proxy is { Scheme: "http" or "https" or "socks5" })
            return proxy;

        // The message does not quote the URL, because it may contain a password.
        throw new KubeConfigException("The kubeconfig's proxy-url must be an http, https or socks5 URL.");
    }

    private static IEnumerable<(string, string)> ImpersonationOf(KubeConfigUser user)
    {
        if (!string.IsNullOrEmpty(user.Impersonate))
            yield return ("Impersonate-User", user.Impersonate);
        if (!string.IsNullOrEmpty(user.ImpersonateUid))
            yield return ("Impersonate-Uid", user.ImpersonateUid);
        foreach (string group in user.ImpersonateGroups ?? [])
            yield return ("Impersonate-Group", group);
        foreach ((string key, List<string>? values) in user.ImpersonateExtra ?? [])
        {
            foreach (string value in values ?? [])
                yield return ($"Impersonate-Extra-{Uri.EscapeDataString(key)}", value);
        }
    }

    private static K8SConfiguration CurrentContextOf(string[] paths)
    {
        K8SConfiguration[] files = [.. paths.Where(File.Exists).Select(Load)];
        if (files.Length == 0)
            throw new KubeConfigException($"No kubeconfig was found at {string.Join(", ", paths)}.");

        string? name = files.Select(file => file.CurrentContext).FirstOrDefault(each => !string.IsNullOrEmpty(each));
        Context context = Find("context", name, file => file.Contexts, each => each.Name);
        (string? cluster, string? user) = (context.ContextDetails?.Cluster, context.ContextDetails?.User);
        return new K8SConfiguration
        {
            FileName = files.First(file => file.Contexts?.Contains(context) == true).FileName,
            CurrentContext = name,
            Contexts = [context],
            Clusters = [Find("cluster", cluster, file => file.Clusters, each => each.Name)],
            Users = string.IsNullOrEmpty(user) ? [] : [Find("user", user, file => file.Users, each => each.Name)],
        };

        T Find<T>(string what, string? wanted, Func<K8SConfiguration, IEnumerable<T>?> list, Func<T, string> nameOf)
        {
            T[] entries = [.. files.SelectMany(file => list(file) ?? [])];
            return Array.Find(entries, each => nameOf(each) == wanted) ?? throw new KubeConfigException(
                $"The kubeconfig has no {(wanted is null ? $"current {what}" : $"{what} '{wanted}'")}. " +
                $"Available: {string.Join(", ", entries.Select(nameOf).DefaultIfEmpty("none"))}.");
        }
    }

    /// <summary>The package's own loader would reflect over all Kubernetes models, which takes memory for good.
    /// </summary>
    private static K8SConfiguration Load(string path) => Guarded(path, () =>
    {
        IDeserializer yaml = new DeserializerBuilder()
            .IgnoreUnmatchedProperties()
            .WithTypeMapping<ClusterEndpoint, KubeConfigCluster>()
            .WithTypeMapping<UserCredentials, KubeConfigUser>()
            .WithAttributeOverride<UserCredentials>(user => user.ImpersonateUserExtra, new YamlIgnoreAttribute())
            .Build();
        K8SConfiguration file = yaml.Deserialize<K8SConfiguration?>(File.ReadAllText(path)) ?? new();
        file.FileName = Path.GetFullPath(path);
        foreach (var user in (file.Users ?? []).Select(each => each.UserCredentials).OfType<KubeConfigUser>())
            ResolvePaths(user, Path.GetDirectoryName(file.FileName)!);
        return file;
    });

    /// <summary>As with kubectl, a path is relative to its kubeconfig, and a program without a directory is looked up
    /// in PATH.</summary>
    private static void ResolvePaths(KubeConfigUser user, string folder)
    {
        if (!string.IsNullOrEmpty(user.TokenFile))
            user.TokenFile = Path.Combine(folder, user.TokenFile);
        if (user.ExternalExecution is { Command: { } command } exec && Path.GetFileName(command) != command)
            exec.Command = Path.Combine(folder, command);
    }

    /// <summary>The CA's text is taken as it is written, because its hash identifies the Kubernetes cluster.</summary>
    private static TrustRoots AuthoritiesOf(K8SConfiguration config)
    {
        KubeConfigCluster cluster = ClusterOf(config);
        return string.IsNullOrEmpty(cluster.CertificateAuthorityData)
            ? TrustRoots.OfFile(Path.Combine(Path.GetDirectoryName(config.FileName)!, cluster.CertificateAuthority))
            : TrustRoots.OfPem(Convert.FromBase64String(cluster.CertificateAuthorityData));
    }

    private static Settings Build(K8SConfiguration config) => Guarded(config.FileName, () =>
    {
        // As in client-go, the token file wins over the inline token, because it is more recent.
        if (UserOf(config) is { TokenFile: { Length: > 0 } path } user)
        {
            string token = File.ReadAllText(path).Trim();
            user.Token = token.Length > 0 ? token : throw new KubeConfigException($"The token file {path} is empty.");
        }

        var settings = Settings.BuildConfigFromConfigObject(config);
        settings.TokenProvider = null; // It would keep a token that the server has rejected.
        settings.ClientCertificateData ??= DataOf(settings.ClientCertificateFilePath);
        settings.ClientCertificateKeyData ??= DataOf(settings.ClientKeyFilePath);
        return settings;
    });

    private static string? DataOf(string? path) =>
        path is null ? null : Convert.ToBase64String(Encoding.ASCII.GetBytes(File.ReadAllText(path)));

    private static string Quoted(string text) => $"\"{text.Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>The package has no common type for its exceptions.</summary>
    private static T Guarded<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception exception)
        {
            string line = exception is YamlException yaml ? $"Line {yaml.Start.Line}: " : "";
            throw new KubeConfigException($"{path}: {line}{exception.GetBaseException().Message}", exception);
        }
    }
}
