using System.Text.Json.Serialization;

namespace Kv.Kubernetes;

/// <summary>An object whose apiVersion and kind default to those of its <see cref="KubernetesEntityAttribute"/>. List
/// items arrive without them, and callers should not have to set them.</summary>
public abstract class KubernetesObject : ApiModel, IKubernetesObject
{
    protected KubernetesObject()
    {
        var kind = EntityKind.Find(GetType());
        ApiVersion = kind?.ApiVersion ?? "";
        Kind = kind?.Kind ?? "";
    }

    [JsonPropertyOrder(-3)]
    public string ApiVersion { get; set; }

    [JsonPropertyOrder(-2)]
    public string Kind { get; set; }
}
