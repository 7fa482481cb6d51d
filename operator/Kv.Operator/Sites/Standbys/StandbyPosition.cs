using System.Globalization;

namespace Kv.Operator.Sites.Standbys;

/// <summary>How far a standby's volume has come. A volume that is left behind has this in its claim's annotation, in
/// the form <c>CLUSTER-ID/TIMELINE/REVISION</c>.</summary>
internal sealed record StandbyPosition(string Source, int Timeline, long Revision)
{
    /// <returns>Null for a volume without data.</returns>
    public static StandbyPosition? Of(string? source, int? timeline, long? revision) =>
        (source, timeline, revision) is ({ } id, { } line, { } at) ? new StandbyPosition(id, line, at) : null;

    public static StandbyPosition? Parse(string? text) =>
        text?.Split('/') is [var source, var timeline, var revision] &&
        int.TryParse(timeline, CultureInfo.InvariantCulture, out int line) &&
        long.TryParse(revision, CultureInfo.InvariantCulture, out long at)
            ? new StandbyPosition(source, line, at)
            : null;

    /// <summary>Whether this has all that the other has. Revisions of different timelines cannot be compared.</summary>
    public bool Covers(StandbyPosition other) =>
        (Source, Timeline) == (other.Source, other.Timeline) && Revision >= other.Revision;

    public override string ToString() => FormattableString.Invariant($"{Source}/{Timeline}/{Revision}");
}
