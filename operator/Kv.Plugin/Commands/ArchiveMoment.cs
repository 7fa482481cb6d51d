using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Primitives;

namespace Kv.Plugin.Commands;

/// <summary>A point in the archive's history that the user has chosen by time, by revision, or by the deletion of a
/// key. It can be written as fields of a manifest or as flags of a Job.</summary>
internal sealed record ArchiveMoment(string? Time, long? Revision, string? DeletedKey, int? Timeline)
{
    /// <summary>Warns of a deletion that was found in the archive of a promoted cluster's old source.</summary>
    public const string EarlierDeletionWarning =
        "Warning: This deletion is from before the promotion, and may not be the last one, because the cluster's own " +
        "archive may not reach back to the promotion. Check that it is the deletion that you mean.";

    private static readonly Option<string?> To =
        Invocation.Text("--to", "latest, a revision, a time such as 2026-01-31T12:00:00Z, or an age such as 10m");

    private static readonly Option<string?> Before =
        Invocation.Text("--before-deletion-of", "the moment before this key was last deleted");

    private static readonly Option<int?> Line = new("--timeline")
    {
        Description = "the archive's timeline; needed if several timelines have the moment",
        CustomParser = given =>
            Invocation.ParseNumber(given, "--timeline needs the number of a timeline, which the command backups lists"),
    };

    public static Option[] Options { get; } = [To, Before, Line];

    /// <summary>Whether the user has chosen the newest state that the archive, or the named timeline, has.</summary>
    public bool IsLatest => this is { Time: null, Revision: null, DeletedKey: null };

    public IEnumerable<string> Flags =>
        new[] { $"--to-time={Time}", $"--to-revision={Revision}", $"--timeline={Timeline}" }
            .Where(flag => !flag.EndsWith('='))
            .Concat(DeletedKey is null ? [] : [$"--before-deletion-of={DeletedKey}"]);

    private DateTimeOffset? ParsedTime =>
        Time is null ? null : DateTimeOffset.Parse(Time, CultureInfo.InvariantCulture);

    /// <summary>Reads the moment from the command line. Returns null if the command line names no moment.</summary>
    public static ArchiveMoment? Read(Invocation run) => (run.Of(To), run.Of(Before)) switch
    {
        (null, null) => null,
        (null, { Length: > 0 } key) => new(null, null, key, run.Of(Line)),
        (_, not null) => throw new PluginException("name either --to, or a key with --before-deletion-of"),
        ("latest", _) => new(null, null, null, run.Of(Line)),
        (var text, _) when long.TryParse(text, NumberStyles.None, null, out long revision) && revision > 0 =>
            new(null, revision, null, run.Of(Line)),
        ({ } text, _) when ParseTime(text) is { } time => new(time, null, null, run.Of(Line)),
        _ => throw new PluginException(
            "--to must be latest, a revision, an age such as 10m, or a time with a zone: 2026-01-31T12:00:00Z"),
    };

    /// <summary>Returns no more than the timeline that the command line names, if it names one.</summary>
    public static ArchiveMoment OfTimeline(Invocation run) => new(null, null, null, run.Of(Line));

    /// <summary>Converts a time or an age to a time for a manifest. Returns null if the text is neither.</summary>
    public static string? ParseTime(string text)
    {
        if (TimeText.ParseTime(text) is { } time)
            return TextOf(time);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return TimeText.ParseSpan(text) is { Ticks: > 0 } age && age.Ticks <= now.Ticks ? TextOf(now - age) : null;
    }

    /// <summary>Builds the value of <c>spec.bootstrap.fromSnapshot.archive</c>. Unused fields are null, which is
    /// harmless because the API server drops them.</summary>
    public JsonObject Of(ClusterView cluster) => new()
    {
        [MomentField.Cluster] = cluster.Name,
        [MomentField.Destination] = cluster.ArchiveDestination!.DeepClone(),
        [MomentField.Time] = Time,
        [MomentField.Revision] = Revision,
        [MomentField.BeforeDeletionOf] = DeletedKey,
        [MomentField.Timeline] = Timeline,
    };

    /// <summary>Whether a timeline in the status is known to begin at or before this time or revision.</summary>
    public bool IsAtOrAfterStartOf(JsonNode? timeline) =>
        Revision >= timeline.Number(TimelineField.FromRevision) || ParsedTime >= timeline.Time(TimelineField.From);

    /// <summary>Whether a timeline in the status is known to begin after this time or revision. The status rounds the
    /// timeline's first moment up to a whole second.</summary>
    public bool IsBeforeStartOf(JsonNode? timeline) =>
        Revision < timeline.Number(TimelineField.FromRevision) ||
        ParsedTime < timeline.Time(TimelineField.From)?.AddSeconds(-1);

    private static string TextOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);
}
