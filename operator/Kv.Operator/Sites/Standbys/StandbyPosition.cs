using System.Globalization;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Says how far the source cluster's archive has been replayed onto a standby's volume. When the standby moves
/// to a new volume, the old volume's position is saved in an annotation of its claim, in the form
/// <c>CLUSTER-ID/TIMELINE/REVISION</c>.</summary>
/// <param name="Source">The ID of the cluster that wrote the archive.</param>
/// <param name="Timeline">The number of the unbroken log within the archive that was replayed.</param>
internal sealed record StandbyPosition(string Source, int Timeline, long Revision)
{
    /// <summary>Combines the parts that say how far a standby has replayed its source's archive.</summary>
    /// <param name="source">The ID of the source cluster.</param>
    /// <param name="timeline">The number of the unbroken run of the log.</param>
    /// <returns>A standby's position in its source cluster's log; null if any of the three parts is missing, as for a
    /// volume without data.</returns>
    public static StandbyPosition? Of(string? source, int? timeline, long? revision)
    {
        if (source is null || !timeline.HasValue || !revision.HasValue)
            return null;
        return new StandbyPosition(source, timeline.Value, revision.Value);
    }

    /// <summary>Parses the note, from a claim's annotation, that says how far a standby site had replayed the other
    /// site's log onto that volume.</summary>
    /// <returns>Null if the text does not have the form <c>CLUSTER-ID/TIMELINE/REVISION</c>.</returns>
    public static StandbyPosition? Parse(string? text)
    {
        if (text?.Split('/') is not [var source, var timelineText, var revisionText])
            return null;
        if (!int.TryParse(timelineText, CultureInfo.InvariantCulture, out int timeline))
            return null;
        if (!long.TryParse(revisionText, CultureInfo.InvariantCulture, out long revision))
            return null;
        return new StandbyPosition(source, timeline, revision);
    }

    /// <summary>Whether a volume at this position has every write that a volume at the other position has. The result
    /// is false if the source clusters or the timelines differ, because their revisions cannot be compared.</summary>
    public bool Covers(StandbyPosition other) =>
        (Source, Timeline) == (other.Source, other.Timeline) && Revision >= other.Revision;

    public override string ToString() => FormattableString.Invariant($"{Source}/{Timeline}/{Revision}");
}
