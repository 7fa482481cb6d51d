using static Kv.Backup.StatusPort;

namespace Kv.Backup;

/// <summary>What an archiver reports at /status. The operator parses it. Until a member has answered, only
/// the problems, the findings about a mark, <see cref="Timelines"/> and <see cref="Keys"/> can be set.</summary>
public sealed record ArchiveStatus
{
    public int? Timeline { get; init; }

    public string? ClusterId { get; init; }

    /// <summary>The earliest restorable moment from which the timeline has no known missing file. Null while a lost
    /// file prevents restoring the latest moment.</summary>
    public DateTime? From { get; init; }

    public long? FromRevision { get; init; }

    public DateTime? Until { get; init; }

    public long? UntilRevision { get; init; }

    /// <summary>When the timeline began, if log or data was lost before it.</summary>
    public DateTime? GapEnded { get; init; }

    /// <inheritdoc cref="LogArchiver.HasWritten"/>
    public bool? HasWritten { get; init; }

    /// <summary>Why entries do not reach the destination.</summary>
    public string? Problem { get; init; }

    /// <summary>Why a base cannot be taken, retention fails, or the mark cannot be looked up.</summary>
    public string? UpkeepProblem { get; init; }

    /// <summary>Set while retention frees no log. That is no <see cref="UpkeepProblem"/>, because operators take such
    /// a problem for an archive that is not ready.</summary>
    public RetentionStall? RetentionStall { get; init; }

    /// <summary>Which clocks differ from the leader's.</summary>
    public string? ClockProblem { get; init; }

    /// <summary>Whether a standby has taken over from the cluster; null until the archiver has looked.</summary>
    public bool? Replaced { get; init; }

    /// <summary>The ID of the cluster that has taken over. It is set only for a <see cref="ReplacementMark"/> that
    /// stops this cluster.</summary>
    public string? ReplacedBy { get; init; }

    /// <summary>The newest timelines that can be restored, oldest first. Null until the archive has been listed.
    /// </summary>
    public IReadOnlyList<TimelineStatus>? Timelines { get; init; }

    /// <summary>The timeline with the newest write of an earlier cluster, if this cluster began without that cluster's
    /// data. It is null for a cluster that a standby has replaced, because the newest writes are then elsewhere.
    /// </summary>
    public TimelineStatus? EarlierLife { get; init; }

    /// <summary>The promotion with which this cluster has taken over from another one; null if none is known.</summary>
    public DataLink? Promotion { get; init; }

    /// <summary>For which keys the listed timelines are encrypted, oldest first.</summary>
    public IReadOnlyList<KeyPeriod>? Keys { get; init; }

    /// <summary>Returns what is known about the archive's contents, without the archiver's own problems.</summary>
    public static ArchiveStatus Of(ArchiveProgress? progress, MarkWatcher marks, TimelineList timelines) =>
        Of(progress) with
        {
            Replaced = marks.IsReplaced,
            ReplacedBy = marks.ReplacedBy,
            Timelines = timelines.With(progress),
            EarlierLife = marks.IsReplaced == true ? null : timelines.EarlierLifeOf(progress),
            Promotion = timelines.PromotionOf(progress),
            Keys = timelines.KeysWith(progress),
        };

    public static ArchiveStatus Of(ArchiveProgress? progress) => progress is null ? new() : new()
    {
        Timeline = progress.Timeline.Number,
        ClusterId = progress.Timeline.ClusterId,
        From = progress.Bases is [var oldest, ..] ? progress.End.StartOf(oldest) : null,
        FromRevision = progress.Bases is [var first, ..] ? first.Revision : null,
        Until = ArchiveTime.ToTime(progress.End.Mark.Time),
        UntilRevision = progress.End.Mark.Revision,
        GapEnded = progress.Timeline.Cause is TimelineCause.Gap or TimelineCause.Damage
            || progress.Timeline.Origin == progress.Timeline.Number ? progress.Timeline.Began : null,
        UpkeepProblem = progress.Bases.Count == 0 ? "a file is lost, and the base that replaces it is not ready" : null,
    };

    /// <summary>The same facts in Prometheus's text format.</summary>
    public string ToMetrics()
    {
        (string Name, string Help, double? Value)[] gauges =
        [
            ("kv_archive_timeline", "Number of the timeline that is being archived.", Timeline),
            ("kv_archive_from_timestamp_seconds", "Unix time of the first restorable moment.", Seconds(From)),
            ("kv_archive_until_timestamp_seconds", "Unix time of the last restorable moment.", Seconds(Until)),
            ("kv_archive_until_revision", "The last restorable revision.", UntilRevision),
            ("kv_archive_gap_timestamp_seconds", "Unix time at which the last gap ended.", Seconds(GapEnded)),
            ("kv_archive_failing", "1 while the archiver has a problem.", (Problem ?? UpkeepProblem) is null ? 0 : 1),
            ("kv_archive_clocks_differ", "1 while a clock differs from the leader's.", ClockProblem is null ? 0 : 1),
            ("kv_archive_replaced", "1 if a standby has taken over from the cluster.", Replaced == true ? 1 : 0),
        ];
        return StatusPort.ToMetrics(gauges);
    }
}
