using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Entities;

/// <summary>Base class of the parts of a custom resource. A merge patch replaces a list as a whole, so its items must
/// keep the fields that a newer version of the CRD has added.</summary>
public abstract class ApiModel
{
    [JsonExtensionData]
    public IDictionary<string, JsonElement>? UnknownFields { get; set; }
}
