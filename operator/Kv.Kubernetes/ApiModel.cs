using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes;

/// <summary>Base class of API models. Unknown JSON fields are preserved, so a read-modify-write does not drop fields
/// added by a newer server or by the author of a custom resource.</summary>
public abstract class ApiModel
{
    [JsonExtensionData]
    public IDictionary<string, JsonElement>? UnknownFields { get; set; }
}
