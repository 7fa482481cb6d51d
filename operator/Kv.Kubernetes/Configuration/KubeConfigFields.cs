using k8s.KubeConfigModels;
using YamlDotNet.Serialization;

namespace Kv.Kubernetes.Configuration;

// These types add the fields that kubectl knows and KubernetesClient's models lack.

internal sealed class KubeConfigCluster : ClusterEndpoint
{
    [YamlMember(Alias = "proxy-url")]
    public string? ProxyUrl { get; set; }
}

internal sealed class KubeConfigUser : UserCredentials
{
    [YamlMember(Alias = "tokenFile")]
    public string? TokenFile { get; set; }

    [YamlMember(Alias = "as-uid")]
    public string? ImpersonateUid { get; set; }

    /// <summary>Replaces the inherited property, whose values cannot be lists.</summary>
    [YamlMember(Alias = "as-user-extra")]
    public Dictionary<string, List<string>?>? ImpersonateExtra { get; set; }
}
