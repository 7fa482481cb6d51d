namespace Kv.Kubernetes;

/// <summary>Selects which part of a container's log to read.</summary>
public sealed record PodLogOptions
{
    /// <summary>May be null if the pod has only one container.</summary>
    public string? Container { get; init; }

    /// <summary>Whether to read the log from before the container's last restart.</summary>
    public bool Previous { get; init; }

    /// <summary>Whether to keep streaming new output.</summary>
    public bool Follow { get; init; }

    public int? TailLines { get; init; }

    public int? LimitBytes { get; init; }

    public int? SinceSeconds { get; init; }

    public bool Timestamps { get; init; }
}
