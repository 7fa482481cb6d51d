using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Entities;

/// <summary>The base class of the parts of a custom resource. It keeps unknown JSON fields, because a merge patch
/// replaces a list as a whole, and would otherwise drop the fields that a newer CRD has added to the items.</summary>
public abstract class ApiModel
{
    [JsonExtensionData]
    public IDictionary<string, JsonElement>? UnknownFields { get; set; }
}
