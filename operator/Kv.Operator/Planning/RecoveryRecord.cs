namespace Kv.Operator.Planning;

/// <summary>The steps of a recovery. Each is saved before it starts.</summary>
public enum RecoveryStep
{
    /// <summary>All pods are stopped. No data is lost yet, and the request can still be withdrawn.</summary>
    Fencing,

    /// <summary>All claims except the survivor's are fenced, and the survivor starts with --force-new-cluster.
    /// </summary>
    Forcing,

    /// <summary>The survivor restarts without --force-new-cluster.</summary>
    Restarting,

    /// <summary>All claims are fenced, which abandons the old cluster.</summary>
    Clearing,

    /// <summary>A new first member is restored from the snapshot.</summary>
    Seeding,

    /// <summary>The recovery annotation is removed.</summary>
    Ending,
}

/// <summary>A recovery in progress. It is saved because it cannot be derived from observation.</summary>
/// <param name="Request">The annotation value, verbatim.</param>
/// <param name="Number">The recovery's sequence number in this cluster, starting at 1.</param>
public sealed record RecoveryRecord(string Request, int Number)
{
    public string Survivor { get; init; } = "";

    public string Snapshot { get; init; } = "";

    public bool IsFromArchive => Survivor.Length == 0 && Snapshot.Length == 0;

    /// <summary>Names where the data comes from, for a sentence.</summary>
    public string Source => Survivor.Length > 0 ? $"the survivor {Survivor}"
        : IsFromArchive ? "the archive"
        : $"the snapshot {Snapshot}";

    public RecoveryStep Step { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Members with lower numbers predate the recovery.</summary>
    public int FirstSerial { get; init; }
}

/// <summary>A finished recovery.</summary>
public sealed record PastRecovery(string Request, int Number)
{
    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset EndedAt { get; init; }

    /// <summary>Describes the result for users.</summary>
    public string Outcome { get; init; } = "";
}
