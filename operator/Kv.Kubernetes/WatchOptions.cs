namespace Kv.Kubernetes;

/// <summary>Options of a watch request.</summary>
public sealed record WatchOptions
{
    /// <inheritdoc cref="ListOptions.Namespace"/>
    public string? Namespace { get; init; }

    public string? LabelSelector { get; init; }

    public string? FieldSelector { get; init; }

    /// <summary>The version at which a list or an earlier watch ended. If null, the watch starts with an Added event
    /// for each existing object.</summary>
    public string? ResourceVersion { get; init; }

    /// <summary>Whether to request <see cref="WatchEventType.Bookmark"/> events.</summary>
    public bool AllowBookmarks { get; init; }

    /// <summary>How long the server should keep the watch open; null for its default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The connection counts as dead if no data arrives for this long.</summary>
    public TimeSpan? IdleMax { get; init; }

    /// <inheritdoc cref="ListOptions.MetadataOnly"/>
    public bool MetadataOnly { get; init; }

    /// <inheritdoc cref="ListOptions.OnUnreadable"/>
    public Action<UnreadableObject>? OnUnreadable { get; init; }
}
