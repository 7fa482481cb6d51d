namespace Kv.Kubernetes.Informers;

/// <summary>Selects the objects that an informer watches.</summary>
public sealed record InformerOptions
{
    /// <summary>The namespaces to watch, each with its own list and watch. An empty list means all namespaces, which
    /// needs cluster-wide permissions.</summary>
    public IReadOnlyList<string> Namespaces { get; init; } = [];

    public string? LabelSelector { get; init; }

    public string? FieldSelector { get; init; }

    /// <inheritdoc cref="ListOptions.MetadataOnly"/>
    public bool MetadataOnly { get; init; }

    /// <summary>How often all objects are redelivered to listeners as a safety net, with 10% jitter. Null disables
    /// resync.</summary>
    public TimeSpan? ResyncEvery { get; init; } = TimeSpan.FromHours(10);
}
