namespace Kv.Kubernetes;

/// <summary>Options of a create or patch request.</summary>
public sealed record WriteOptions
{
    public static WriteOptions Default { get; } = new();

    /// <summary>The name that the server records as the owner of the written fields.</summary>
    public string? FieldManager { get; init; }

    /// <summary>Whether server-side apply takes over fields of other managers instead of failing with a conflict.
    /// </summary>
    public bool Force { get; init; }

    /// <summary>Whether to run validation and admission without storing the result.</summary>
    public bool DryRun { get; init; }

    /// <summary>The subresource to write, such as "status". If this is null, the object itself is written.</summary>
    public string? Subresource { get; init; }
}
