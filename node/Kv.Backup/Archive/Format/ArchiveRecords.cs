using System.Text.Json.Serialization;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>The header of a <see cref="SealedFile"/>. The version must be its first field.</summary>
public interface IArchiveRecord
{
    int Version { get; }
}

/// <summary>Why a timeline began.</summary>
public enum TimelineCause
{
    /// <summary>The cluster has a new ID, as after a restore, or it has come back without its data.</summary>
    NewCluster,

    /// <summary>The cluster's log diverged from the archived log, as after --force-new-cluster.</summary>
    QuorumRecovery,

    /// <summary>No member had the next entry any more, or the leader's clock was set back.</summary>
    Gap,

    /// <summary>The end of the previous timeline could not be read.</summary>
    Damage,
}

/// <summary>One unbroken log of one cluster.</summary>
/// <param name="ClusterId">In hexadecimal.</param>
/// <param name="Owner">The value of --owner, which links a restored cluster to its predecessor; null if none was
/// given.</param>
/// <param name="Parent">The timeline before it, of the same cluster ID or owner.</param>
public sealed record TimelineRecord(
    int Version,
    int Number,
    string Id,
    string ClusterId,
    string? Owner,
    int? Parent,
    TimelineCause Cause,
    DateTime Began) : IArchiveRecord
{
    /// <summary>The number of the most recent timeline, this one included, whose cluster began without its parent's
    /// data; 0 if there is none. Retention deletes an old timeline only in favor of one with the same origin.</summary>
    public int Origin { get; init; }

    /// <summary>Where the cluster's data came from; null if that is not known, as in the records of releases before
    /// 10.6.0. A timeline that begins after a gap repeats the link of the timeline before it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DataLink? Continues { get; init; }

    /// <summary>The IDs from the members' <see cref="FoundingRecord"/>s, separated by commas. They tell apart two
    /// clusters that were formed with the same cluster ID. Null if no member has reported one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Foundings { get; init; }

    public ulong ParseClusterId() => Convert.ToUInt64(ClusterId, fromBase: 16);
}

/// <summary>A snapshot from which a timeline's log can be replayed.</summary>
/// <param name="Index">The last entry that the snapshot contains.</param>
/// <param name="Time">A time by which the cluster had applied every entry in the snapshot.</param>
/// <param name="Sha256">The hash of the stored snapshot.</param>
/// <param name="PlainSize">Its size before compression and encryption.</param>
/// <param name="Segment">The first segment that a restore from this base reads. Earlier segments hold no entry after
/// <paramref name="Index"/>.</param>
public sealed record BaseRecord(
    int Version,
    string Timeline,
    string Name,
    ulong Index,
    ulong Term,
    long Revision,
    DateTime Time,
    string Sha256,
    long PlainSize,
    long Segment) : IArchiveRecord
{
    /// <summary>A copy of the timeline's record, which may expire before this base. It and the following fields are
    /// unset in the records of earlier releases.</summary>
    public TimelineRecord? Of { get; init; }

    /// <summary>The size of the stored snapshot.</summary>
    public long Size { get; init; }

    /// <summary>See <see cref="ArchiverOptions.Recipients"/>.</summary>
    public string? Recipients { get; init; }

    /// <summary>See <see cref="LogEnd.Watched"/>.</summary>
    public long Watched { get; init; }

    /// <summary>The last change in the log when this base was recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RecipientChange? Change { get; init; }

    /// <inheritdoc cref="SnapshotLabel.IsUnconfirmed"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsUnconfirmed { get; init; }

    [JsonIgnore]
    public TimeMark Mark => new(Index, Revision, ArchiveTime.ToMark(Time));
}

/// <summary>The log up to this index was encrypted for other keys than the log after it. The bases do not show that if
/// the keys changed again before one was taken.</summary>
/// <param name="Before">See <see cref="ArchiverOptions.Recipients"/>.</param>
public sealed record RecipientChange(ulong Index, string Before);

/// <summary>The entry that is compared to check that a member's log continues the archive. Index and term are not
/// enough, because --force-new-cluster can reuse them.</summary>
/// <param name="Request">The ID of the entry's request; 0 if it is not known.</param>
public sealed record LogAnchor(ulong Index, ulong Term, ulong Request);

/// <summary>What a standby needs to know about the archived cluster. Releases before 10.4.0 record none.</summary>
/// <param name="Hash">A member's newest hash. It may be of a revision in an earlier or a later segment.</param>
/// <param name="Seal">The cluster's seal, if the log has reached it and the hash is that of the sealed state.</param>
public sealed record SourceFacts(string Release, KeyValueHash? Hash, string? Seal)
{
    public int IntervalSeconds { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public SourceSize Size { get; init; }

    /// <inheritdoc cref="StandbyStatus.Authorities"/>
    public string? Authorities { get; init; }
}

/// <summary>The header of a segment. The payload is <see cref="PackedEntries"/>, through zstd and age if it is
/// encoded. A segment without entries only says that time has passed.</summary>
/// <param name="Previous">The checksum of the previous segment; empty in the first.</param>
/// <param name="Last">One less than <paramref name="First"/> if there are no entries.</param>
/// <param name="Term">The term at <paramref name="Last"/>.</param>
/// <param name="Anchor">The last entry so far that has a request.</param>
/// <param name="Bytes">The size of the payload before it was encoded.</param>
/// <param name="Marks">In order. The first repeats the last of the previous segment.</param>
public sealed record SegmentHeader(
    int Version,
    string Timeline,
    long Sequence,
    string Previous,
    ulong First,
    ulong Last,
    ulong Term,
    LogAnchor Anchor,
    bool IsEncoded,
    int Bytes,
    IReadOnlyList<TimeMark> Marks) : IArchiveRecord
{
    /// <summary>See <see cref="LogEnd.Watched"/>.</summary>
    public long Watched { get; init; }

    /// <summary>How many milliseconds another member's or the archiver's clock was ahead of the clock that dated the
    /// marks; negative if it was behind, and 0 if they agreed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Skew { get; init; }

    /// <inheritdoc cref="LogEnd.Recipients"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Recipients { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SourceFacts? Source { get; init; }

    /// <inheritdoc cref="LogEnd.Change"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RecipientChange? Change { get; init; }
}

/// <summary>Where a timeline's log ends so far.</summary>
/// <param name="Segment">The number of the last segment; 0 if there is none yet.</param>
/// <param name="Sha256">That segment's checksum.</param>
public sealed record LogEnd(long Segment, string Sha256, ulong Last, ulong Term, LogAnchor Anchor, TimeMark Mark)
{
    /// <summary>For how many milliseconds archivers have followed this timeline and its parents. It is measured with a
    /// monotonic clock, so it never exceeds the true age, even if a wall clock jumps.</summary>
    public long Watched { get; init; }

    /// <summary>The segment's <see cref="ArchiverOptions.Recipients"/>; null if it is plain, or was written by a
    /// release before 10.4.0.</summary>
    public string? Recipients { get; init; }

    /// <summary>The timeline's last change of the recipients.</summary>
    public RecipientChange? Change { get; init; }

    public SourceFacts? Source { get; init; }

    /// <summary>The time at which the range from a base to this end begins. A base is dated when it is recorded, which
    /// can be after the log's last mark.</summary>
    public DateTime StartOf(BaseRecord first) => ArchiveTime.ToTime(Math.Min(first.Mark.Time, Mark.Time));

    public static LogEnd Of(BaseRecord first) =>
        new(0, "", first.Index, first.Term, new(first.Index, first.Term, 0), first.Mark) { Watched = first.Watched };

    public static LogEnd Of(SegmentHeader header, string sha256) =>
        new(header.Sequence, sha256, header.Last, header.Term, header.Anchor, header.Marks[^1])
        {
            Watched = header.Watched,
            Recipients = header.Recipients,
            Change = header.Change,
            Source = header.Source,
        };
}

internal sealed record AnyRecord(int Version);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(AnyRecord))]
[JsonSerializable(typeof(TimelineRecord))]
[JsonSerializable(typeof(BaseRecord))]
[JsonSerializable(typeof(SegmentHeader))]
[JsonSerializable(typeof(ReplacementMark))]
internal sealed partial class ArchiveJson : JsonSerializerContext;
