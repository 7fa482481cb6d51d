using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Entities;

/// <summary>The base class of the parts of a custom resource, which keeps the JSON fields that the class does not know.
/// That is necessary because a merge patch replaces a list as a whole, so the list's items must keep the fields that a
/// newer version of the CRD has added.</summary>
public abstract class ApiModel
{
    [JsonExtensionData]
    public IDictionary<string, JsonElement>? UnknownFields { get; set; }
}
