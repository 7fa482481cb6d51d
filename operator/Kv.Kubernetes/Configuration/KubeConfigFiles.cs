using k8s.KubeConfigModels;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.Serialization;

namespace Kv.Kubernetes.Configuration;

/// <summary>Loads kubeconfig files into the model of KubernetesClient, and merges them as kubectl does, so that the
/// earlier file wins. The package's own loader is not used, because it fails on a missing file and on as-user-extra,
/// and resolves all paths against the first file.</summary>
internal static class KubeConfigFiles
{
    /// <summary>Returns the paths in KUBECONFIG, or else the kubeconfig in the home directory. The list is empty if
    /// there is neither.</summary>
    public static IReadOnlyList<string> DefaultPaths()
    {
        string? listed = Environment.GetEnvironmentVariable("KUBECONFIG");
        if (!string.IsNullOrEmpty(listed))
            return listed.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);

        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        string path = Path.Combine(home, ".kube", "config");
        return home.Length > 0 && File.Exists(path) ? [path] : [];
    }

    /// <summary>Loads the files, skipping missing ones.</summary>
    /// <exception cref="KubeConfigException">All files are missing, or one cannot be read.</exception>
    public static K8SConfiguration Load(IReadOnlyList<string> paths)
    {
        K8SConfiguration[] files = [.. paths.Where(File.Exists).Select(Read)];
        if (files.Length == 0)
            throw new KubeConfigException($"No kubeconfig was found at {string.Join(", ", paths)}.");

        return new K8SConfiguration
        {
            CurrentContext = Array.Find(files, file => !string.IsNullOrEmpty(file.CurrentContext))?.CurrentContext,
            Clusters = [.. files.SelectMany(file => file.Clusters ?? []).DistinctBy(each => each.Name)],
            Users = [.. files.SelectMany(file => file.Users ?? []).DistinctBy(each => each.Name)],
            Contexts = [.. files.SelectMany(file => file.Contexts ?? []).DistinctBy(each => each.Name)],
        };
    }

    private static K8SConfiguration Read(string path)
    {
        var reader = new DeserializerBuilder()
            .WithTypeMapping<ClusterEndpoint, KubeConfigCluster>()
            .WithTypeMapping<UserCredentials, KubeConfigUser>()
            .WithTypeMapping<ExternalExecution, KubeConfigExec>()
            .WithAttributeOverride<UserCredentials>(user => user.ImpersonateUserExtra, new YamlIgnoreAttribute())
            .WithAttemptingUnquotedStringTypeDeserialization()
            .IgnoreUnmatchedProperties()
            .Build();
        try
        {
            using var text = File.OpenText(path);
            var parser = new MergingParser(new Parser(text));
            parser.Consume<StreamStart>(); // Only the first document is read then, as kubectl does.
            var file = reader.Deserialize<K8SConfiguration?>(parser) ?? new();
            ResolvePaths(file, Path.GetDirectoryName(Path.GetFullPath(path))!);
            return file;
        }
        catch (YamlException exception)
        {
            throw new KubeConfigException(
                $"{path}: Line {exception.Start.Line}: {exception.GetBaseException().Message}", exception);
        }
        catch (Exception exception) when (
            exception is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            throw new KubeConfigException($"{path}: {exception.Message}", exception);
        }
    }

    private static void ResolvePaths(K8SConfiguration file, string folder)
    {
        string? Full(string? path) => string.IsNullOrEmpty(path) ? null : Path.Combine(folder, path);

        foreach (var cluster in (file.Clusters ?? []).Select(each => each.ClusterEndpoint).OfType<ClusterEndpoint>())
            cluster.CertificateAuthority = Full(cluster.CertificateAuthority);
        foreach (var user in (file.Users ?? []).Select(each => each.UserCredentials).OfType<KubeConfigUser>())
        {
            user.TokenFile = Full(user.TokenFile);
            user.ClientCertificate = Full(user.ClientCertificate);
            user.ClientKey = Full(user.ClientKey);

            // Only a command with a folder is resolved against the kubeconfig's folder. A bare name is looked up on the
            // PATH.
            if (user.ExternalExecution is { } exec && Path.GetFileName(exec.Command) != exec.Command)
                exec.Command = Full(exec.Command);
        }
    }
}
