using Kv.Operator.Api;

namespace Kv.Operator.Backups.Archives;

/// <summary>Fetches the status of an archiver. <see cref="ArchiveReconciler"/> describes how the status is polled and
/// used.</summary>
public interface IArchiverClient
{
    /// <summary>Asks the archiver pod at this IP address for its status.</summary>
    /// <returns>Null if the archiver does not respond with a valid report.</returns>
    Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken);
}

public interface IStandbyClient
{
    /// <summary>Asks the standby's pod at this IP address for its status.</summary>
    /// <returns>Null if the standby's pod does not respond with a valid report.</returns>
    Task<StandbyStatus?> AskStandbyAsync(string address, CancellationToken cancellationToken);
}

/// <summary>The status that an archiver (<c>kv-node archive run</c>) serves at /status. Until the archiver has read the
/// existing archive, only the problem fields are set.</summary>
public sealed record ArchiverReport
{
    public int? Timeline { get; init; }

    public string? ClusterId { get; init; }

    public DateTime? From { get; init; }

    public long? FromRevision { get; init; }

    public DateTime? Until { get; init; }

    public long? UntilRevision { get; init; }

    /// <summary>All timelines that can be restored; null if the archiver's image is too old to report them.</summary>
    public IReadOnlyList<KvTimelineStatus>? Timelines { get; init; }

    /// <summary>The periods of the archive with the keys for which each is encrypted, oldest first; null if the
    /// archiver's image is too old to report them.</summary>
    public IReadOnlyList<KeyPeriod>? Keys { get; init; }

    public DateTime? GapEnded { get; init; }

    /// <summary>Whether this archiver pod has shown that it can write to the backup destination, so that the pod that
    /// it replaces may stop; null if its image is too old to report that.</summary>
    public bool? HasWritten { get; init; }

    public string? Problem { get; init; }

    public string? UpkeepProblem { get; init; }

    /// <summary>Why retention cannot delete old files; null while retention makes progress, and if the archiver's image
    /// is too old to report a stall.</summary>
    public RetentionStall? RetentionStall { get; init; }

    public string? ClockProblem { get; init; }

    /// <summary>Whether the archive holds a source notice. The value is null until the archiver has looked for that
    /// file.</summary>
    public bool? Replaced { get; init; }

    /// <summary>The ID of the promoted standby that has replaced this cluster, from the notice that the standby wrote
    /// into the archive. The value is null without a notice, for a notice of an earlier release, and for a notice that
    /// was not signed with the archive's key.</summary>
    public string? ReplacedBy { get; init; }

    /// <summary>The timeline with the newest write of an earlier cluster, if this cluster began without that cluster's
    /// data; otherwise null.</summary>
    public KvTimelineStatus? EarlierLife { get; init; }

    /// <summary>The promotion with which this cluster has taken over from another one; null if the archive records
    /// none.</summary>
    public ReportedPromotion? Promotion { get; init; }

    /// <summary>Whether the archiver archives this cluster's log, and reports no problem.</summary>
    public bool IsWell(V1KvCluster cluster) => ClusterId == cluster.Status.ClusterId &&
        this is { Until: not null, Problem: null, UpkeepProblem: null, ClockProblem: null };
}

/// <summary>The cluster that a promoted standby has replaced, as the standby's own archive records it.</summary>
/// <param name="Url">The replaced cluster's archive.</param>
/// <param name="Revision">The last revision that the standby had replayed from that archive.</param>
public sealed record ReportedPromotion(string? ClusterId, string? Url, int? Timeline, long? Revision);

/// <summary>A part of an archive's timeline whose files are all encrypted for the same keys.</summary>
/// <param name="Recipients">The public keys. The list is empty for unencrypted files, and if the snapshot that begins
/// the period does not name its keys.</param>
/// <param name="From">The first moment that can be restored without a file of an earlier period.</param>
public sealed record KeyPeriod(int Timeline, IList<string> Recipients, DateTime From, long FromRevision);
