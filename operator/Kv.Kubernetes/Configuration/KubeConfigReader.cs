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
        UserCredentials user = config.Users.SingleOrDefault()?.UserCredentials ?? new();
        if (user.AuthProvider is not null)
        {
            throw new KubeConfigException(
                "The kubeconfig user has an auth-provider, which is not supported. Use an exec plugin instead.");
        }

        // The package joins the arguments with spaces.
        if (user.ExternalExecution is { Arguments: { } arguments } exec)
            exec.Arguments = [.. arguments.Select(Quoted)];

        Settings first = Build(config);
        List<(string, string)> impersonation =
            [.. (user.ImpersonateGroups ?? []).Select(group => ("Impersonate-Group", group))];
        if (!string.IsNullOrEmpty(user.Impersonate))
            impersonation.Add(("Impersonate-User", user.Impersonate));
        return KubernetesClientConfiguration.Of(first) with
        {
            Authorities = first.SslCaCerts is null ? null : AuthoritiesOf(config),
            Impersonation = impersonation,

            // A login program runs again only once the server has rejected its credentials.
            Credential = user.ExternalExecution is null
                ? RenewedCredential.OfFiles(_ => Task.FromResult(Build(config)), time)
                : new((last, _) => Task.FromResult((last is null ? first : Build(config), TimeSpan.MaxValue)), time),
        };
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
        IDeserializer yaml = new DeserializerBuilder().IgnoreUnmatchedProperties().Build();
        K8SConfiguration file = yaml.Deserialize<K8SConfiguration?>(File.ReadAllText(path)) ?? new();
        file.FileName = Path.GetFullPath(path);
        return file;
    });

    /// <summary>The CA's text is taken as it is written, because its hash identifies the Kubernetes cluster.</summary>
    private static TrustRoots AuthoritiesOf(K8SConfiguration config)
    {
        ClusterEndpoint cluster = config.Clusters.Single().ClusterEndpoint;
        return string.IsNullOrEmpty(cluster.CertificateAuthorityData)
            ? TrustRoots.OfFile(Path.Combine(Path.GetDirectoryName(config.FileName)!, cluster.CertificateAuthority))
            : TrustRoots.OfPem(Convert.FromBase64String(cluster.CertificateAuthorityData));
    }

    private static Settings Build(K8SConfiguration config) => Guarded(config.FileName, () =>
    {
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
