using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Options for opening the database file and batching commits. The defaults are etcd's.</summary>
public sealed record BackendOptions
{
    /// <summary>Runs the commits, either inline or on another thread.</summary>
    public required ILane CommitLane { get; init; }

    public PageFileOptions Pages { get; init; } = new();

    /// <summary>How long a batch collects changes before it is committed.</summary>
    public TimeSpan BatchInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>A batch with this many bytes is committed at the next tick, without waiting for the interval.</summary>
    public long EarlyCommitBytes { get; init; } = long.MaxValue;

    /// <summary>A batch with this many operations is committed immediately.</summary>
    public int BatchOperationsMax { get; init; } = 10_000;

    /// <summary>A batch with this many bytes is committed immediately.</summary>
    public long BatchBytesMax { get; set; } = 8 << 20;

    /// <summary>If commits fall behind, the apply thread blocks when the active batch reaches this size.</summary>
    public long PendingBytesMax { get; set; } = 64 << 20;
}
