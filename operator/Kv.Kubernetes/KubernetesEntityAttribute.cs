namespace Kv.Kubernetes;

/// <summary>Declares a type's API group, version and names. They determine request paths and a new object's apiVersion
/// and kind.</summary>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class KubernetesEntityAttribute : Attribute
{
    /// <summary>The API group; empty for the core group.</summary>
    public string Group { get; set; } = "";

    /// <summary>The version within the group, "v1".</summary>
    public string ApiVersion { get; set; } = "v1";

    public required string Kind { get; set; }

    /// <summary>The resource name in paths, such as "pods".</summary>
    public required string PluralName { get; set; }
}
