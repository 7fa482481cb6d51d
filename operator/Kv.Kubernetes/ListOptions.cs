namespace Kv.Kubernetes;

/// <summary>Options of a list request.</summary>
public sealed record ListOptions
{
    /// <summary>The namespace to list. It is null for all namespaces, and for cluster-scoped kinds.</summary>
    public string? Namespace { get; init; }

    public string? LabelSelector { get; init; }

    public string? FieldSelector { get; init; }

    /// <summary>The page size. Request further pages with <see cref="Continue"/>.</summary>
    public int? Limit { get; init; }

    public string? Continue { get; init; }

    /// <summary>How fresh the list must be. Null asks for the latest state, and "0" allows any state that the API
    /// server has cached.</summary>
    public string? ResourceVersion { get; init; }

    /// <summary>Whether to fetch only metadata, for example to detect changes to Secrets without holding their
    /// contents.</summary>
    public bool MetadataOnly { get; init; }

    /// <summary>Called for objects that are skipped because they cannot be deserialized. If null, such an object fails
    /// the request. Leave it null wherever a missing object would be treated as deleted.</summary>
    public Action<UnreadableObject>? OnUnreadable { get; init; }
}
