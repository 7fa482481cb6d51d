using Kv.Operator.Api;

namespace Kv.Operator.Backups.Archives;

/// <summary>Fetches an archiver's status. <see cref="ArchiveReconciler"/> describes how it is polled and
/// used.</summary>
public interface IArchiverClient
{
    /// <returns>Null if the archiver does not respond with a valid report.</returns>
    Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken);
}

public interface IStandbyClient
{
    /// <returns>Null if the standby's pod does not respond with a valid report.</returns>
    Task<StandbyStatus?> AskStandbyAsync(string address, CancellationToken cancellationToken);
}

/// <summary>The response of <c>kv-node archive run</c> at /status. Until the archiver has read the archive, only the
/// problem fields are set.</summary>
public sealed record ArchiverReport
{
    public int? Timeline { get; init; }

    public string? ClusterId { get; init; }

    public DateTime? From { get; init; }

    public long? FromRevision { get; init; }

    public DateTime? Until { get; init; }

    public long? UntilRevision { get; init; }

    /// <summary>All timelines that can be restored; null if the image does not report them.</summary>
    public IReadOnlyList<KvTimelineStatus>? Timelines { get; init; }

    /// <summary>Oldest first; null if the image does not report them.</summary>
    public IReadOnlyList<KeyPeriod>? Keys { get; init; }

    public DateTime? GapEnded { get; init; }

    /// <summary>Whether this archiver has shown that it can write; null if the image does not report that.</summary>
    public bool? HasWritten { get; init; }

    public string? Problem { get; init; }

    public string? UpkeepProblem { get; init; }

    /// <summary>Null while retention makes progress, and if the image does not report that.</summary>
    public RetentionStall? RetentionStall { get; init; }

    public string? ClockProblem { get; init; }

    /// <summary>Null until the archiver has looked for the mark.</summary>
    public bool? Replaced { get; init; }

    /// <summary>The ID of the cluster that has taken over. Null for the mark of an earlier release, and for one that
    /// was not signed with the archive's key.</summary>
    public string? ReplacedBy { get; init; }

    /// <summary>Whether the archiver archives this cluster, and knows of no problem.</summary>
    public bool IsWell(V1KvCluster cluster) => ClusterId == cluster.Status.ClusterId &&
        this is { Until: not null, Problem: null, UpkeepProblem: null, ClockProblem: null };
}

/// <summary>A part of a timeline that is encrypted for the same keys.</summary>
/// <param name="Recipients">Empty for plain files, and if the base does not name them.</param>
/// <param name="From">The first moment that needs no earlier period.</param>
public sealed record KeyPeriod(int Timeline, IList<string> Recipients, DateTime From, long FromRevision);
