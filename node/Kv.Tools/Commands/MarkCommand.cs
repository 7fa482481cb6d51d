using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive mark-replaced</c> command. The operator sets variables instead of flags, because its image
/// may be of an earlier release, which rejects unknown flags.</summary>
internal sealed class MarkCommand(JobCommand job, ArchiveSource source, IBackupFormats? formats)
{
    private const string SuccessorVariable = "KV_REPLACED_BY";
    private const string RevisionVariable = "KV_REPLACED_AT_REVISION";

    private readonly Option<string> _cluster = new("--cluster-id")
    {
        Description = "the ID of the replaced cluster, in hexadecimal",
        Required = true,
    };

    private readonly Option<string?> _successor = new("--replaced-by")
    {
        Description = $"the ID of the new cluster; without it, the mark only warns (default: ${SuccessorVariable})",
    };

    private readonly Option<string?> _revision = new("--at-revision")
    {
        Description = $"the source's last revision that the new cluster has (default: ${RevisionVariable})",
    };

    private readonly Option<bool> _dry = new("--dry-run")
    {
        Description = "only check the right to write the mark, and whether it would stop the source",
    };

    public Command Build()
    {
        var command = new Command("mark-replaced", "Tells a cluster's archiver that a standby has taken over")
        {
            _cluster, _successor, _revision, _dry, source.Encoding.Identity,
        };
        return job.Define(source.AddTo(command, replays: false, readsPast: false), (parsed, token) =>
            source.UseAsync(parsed, writes: true, folder => RunAsync(parsed, folder, token)));
    }

    private async Task<string> RunAsync(ParseResult parsed, ArchiveFolder folder, CancellationToken token)
    {
        string id = $"{ClusterOptions.ReadClusterId(parsed.GetValue(_cluster)):x}";
        (string? successor, long? revision) = (ReadSuccessor(parsed, id), ReadRevision(parsed));
        bool isDry = parsed.GetValue(_dry);
        if (successor is null && revision is not null && !isDry)
            throw new CommandFailedException($"a revision needs {_successor.Name} or {SuccessorVariable}");

        // A dry run precedes the promotion, so the successor may not have an ID yet.
        SourceMarker marker = await SourceMarker.OpenAsync(folder, formats, id, token);
        ReplacementMark mark = marker.Blank with { ReplacedBy = isDry ? "0" : successor, Revision = revision };
        if (isDry)
            await marker.ProbeAsync(token);
        bool stops = await MarkAsync(parsed, folder, marker, mark, token);

        // A later life of the source does not continue the revisions of the mark, so its own mark names no revision.
        if (marker.LaterLife is { } later && later.Blank.ClusterId != successor)
            stops = await MarkAsync(parsed, folder, later, later.Blank with { ReplacedBy = mark.ReplacedBy }, token);
        return new JsonObject { [isDry ? "canMark" : "replaced"] = id, ["stops"] = stops }.ToJsonString();
    }

    /// <summary>Signs a mark and writes it, unless this is a dry run.</summary>
    /// <returns>Whether the marked cluster stops, or would stop.</returns>
    private async Task<bool> MarkAsync(
        ParseResult parsed, ArchiveFolder folder, SourceMarker marker, ReplacementMark mark, CancellationToken token)
    {
        if (mark.ReplacedBy is not null)
            mark = await TrySignAsync(parsed, mark, folder.Url);
        bool stops = parsed.GetValue(_dry) ? marker.Stops(mark) : await marker.WriteAsync(mark, token);
        if (!stops && mark.ReplacedBy is not null)
        {
            await job.Error.WriteLineAsync(
                $"Warning: the mark only warns, because {Explain(marker, mark)}.", CancellationToken.None);
        }

        return stops;
    }

    // A mark that only warns is better than none.
    private async Task<ReplacementMark> TrySignAsync(ParseResult parsed, ReplacementMark mark, string folderUrl)
    {
        try
        {
            return formats is null ? mark : mark.Sign(formats, source.Encoding.ReadIdentities(parsed), folderUrl);
        }
        catch (Exception fault) when (fault is CommandFailedException or IOException or UnauthorizedAccessException)
        {
            await job.Error.WriteLineAsync($"Warning: the mark is not signed: {fault.Message}.");
            return mark;
        }
    }

    private static string Explain(SourceMarker marker, ReplacementMark mark) => marker.Stops(mark)
        ? "the cluster already has two such marks; delete them from the folder replaced/, and repeat this command"
        : "no private key fits the archive's newest files; pass one with --identity";

    private string? ReadSuccessor(ParseResult parsed, string clusterId)
    {
        if (ValueOf(parsed, _successor, SuccessorVariable) is not { } text)
            return null;
        bool isId = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id);
        return isId && $"{id:x}" != clusterId
            ? $"{id:x}"
            : throw new CommandFailedException(
                $"{_successor.Name} or {SuccessorVariable} must be another cluster's hexadecimal ID, not '{text}'");
    }

    private long? ReadRevision(ParseResult parsed)
    {
        if (ValueOf(parsed, _revision, RevisionVariable) is not { } text)
            return null;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long revision)
            ? revision
            : throw new CommandFailedException(
                $"{_revision.Name} or {RevisionVariable} must be a number, not '{text}'");
    }

    private static string? ValueOf(ParseResult parsed, Option<string?> flag, string variable) =>
        (parsed.GetValue(flag) ?? Environment.GetEnvironmentVariable(variable)) is { Length: > 0 } text ? text : null;
}
