namespace Kv.Files.Pages;

/// <summary>Options for a pass over all pages of a database file.</summary>
public sealed record FilePassOptions
{
    public IRowLoader? Loader { get; init; }

    /// <summary>Called with the size of each page that has been checked.</summary>
    public Action<long>? OnProgress { get; init; }

    public CancellationToken Cancellation { get; init; }

    /// <summary>Sees each page that is in use, and whether it is that of an inline bucket.</summary>
    internal Action<Page, bool>? OnPage { get; init; }
}
