using System.CommandLine;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive lost-writes</c> command, which lists the changes to keys that a replaced cluster has made
/// after the last revision that its successor has. Its notes go to the standard error.</summary>
internal sealed class LostWritesCommand(JobCommand job, ArchiveSource source, Func<ParseResult, ResultTable, int> print)
{
    private readonly Option<string?> _limit = ChangeReport.CreateLimit();

    private readonly Option<string?> _cluster = new("--cluster-id")
    {
        Description = "the ID of the replaced cluster (default: the newest one whose mark has a revision)",
    };

    private readonly Option<string?> _after = new("--after-revision")
    {
        Description = "the last revision that the new cluster has (default: the one in the mark)",
    };

    public Command Build()
    {
        var command = new Command("lost-writes", "Lists the writes of a replaced cluster that its successor lacks")
        {
            _cluster, _after, _limit,
        };
        return job.DefineWithExit(source.AddTo(command), (parsed, token) =>
            source.TryOutAsync(parsed, (folder, replay) => RunAsync(parsed, folder, replay, token)));
    }

    private async Task<int> RunAsync(ParseResult parsed, ArchiveFolder folder, Replay replay, CancellationToken token)
    {
        int limit = ChangeReport.ReadLimit(parsed, _limit);
        ArchiveReader archive = await ArchiveReader.OpenAsync(folder, token);
        (string clusterId, long after) = await ChooseAsync(parsed, folder, archive, token);
        TimelineWindow[] windows = [.. archive.Windows.Where(each => each.Timeline.Record!.ClusterId == clusterId)];
        var history = new KeyHistory(ReadOnlyMemory<byte>.Empty, isPrefix: true, limit)
        {
            AfterRevision = after,
            KeepsValues = parsed.GetValue<string>("--write-out") == "json",
        };
        var report = new ChangeReport(history, job.Error);
        await job.Error.WriteLineAsync(parsed.GetValue(_after) is null
            ? $"The new site has the cluster {clusterId} up to revision {after}."
            : $"These are the writes of the cluster {clusterId} after revision {after}.",
            CancellationToken.None);
        await report.NoteAsync(archive.Contents.NewestLoss?.Message);

        long searched = after;
        foreach (TimelineWindow window in windows.Where(each => MayHaveWritesAfter(each, after)))
        {
            if (window.From.Revision > searched)
                await report.NoteAsync($"the archive lacks the revisions {searched + 1} to {window.From.Revision}");
            await report.SearchAsync(window, since: long.MinValue, replay, token);
            searched = Math.Max(searched, window.Until.Revision);
        }

        AsOfOption.Warn(folder.Store, job.Error);
        await job.Error.WriteLineAsync(
            windows is [.., var last] ? DescribeEnd(last) : "The archive no longer has the log of that cluster.",
            CancellationToken.None);
        bool hasRestored = await NoteRestoresAsync(archive, clusterId);
        int exit = await report.PrintAsync(table => print(parsed, table));
        if (windows.Length == 0)
            throw new CommandFailedException($"the writes of the cluster {clusterId} cannot be listed without its log");
        if (history.Changes.Count == 0 && !hasRestored)
        {
            await job.Error.WriteLineAsync(
                SealOf(windows[^1]) is null ? "No writes are missing up to that moment." : "No writes are missing.",
                CancellationToken.None);
        }

        return exit;
    }

    /// <returns>The replaced cluster, and its last revision that the new site has.</returns>
    private async Task<(string ClusterId, long After)> ChooseAsync(
        ParseResult parsed, ArchiveFolder folder, ArchiveReader archive, CancellationToken token)
    {
        long? after = TargetOptions.ReadNumber(parsed, _after, long.MaxValue);
        string? named = ClusterOptions.ReadClusterId(parsed.GetValue(_cluster)) is not 0 and var id ? $"{id:x}" : null;
        string[] newestFirst = [.. archive.History.GetClusterIds().Where(each => named is null || each == named)];
        if (newestFirst.Length == 0)
        {
            throw new CommandFailedException(
                $"{folder.Url} holds no {(named is null ? "archive" : $"timeline of the cluster {named}")}");
        }

        List<ReplacementMark> marks = [];
        foreach (string clusterId in newestFirst)
            marks.AddRange((await ReplacementMark.ReadAsync(folder, clusterId, token)).Reverse());

        // A promotion also marks the source's later life, which does not continue the revisions that the standby had.
        bool IsOfLaterLife(ReplacementMark mark) => marks.Where(other => other.ClusterId != mark.ClusterId)
            .SelectMany(other => archive.History.LaterLivesOf(other.ClusterId))
            .Any(later => later.ClusterId == mark.ClusterId);
        foreach (ReplacementMark mark in marks.Where(each => each.Revision is not null || !IsOfLaterLife(each)))
        {
            if ((after ?? mark.Revision) is { } revision)
                return (mark.ClusterId, revision);
        }

        return after is { } given
            ? (newestFirst[0], given)
            : throw new CommandFailedException(
                $"{folder.Url} has no mark with a revision; pass the revision of the promotion with {_after.Name}");
    }

    // A restored source has another ID, and its revisions do not continue these.
    private async Task<bool> NoteRestoresAsync(ArchiveReader archive, string clusterId)
    {
        IReadOnlyList<TimelineRecord> later = archive.History.LaterLivesOf(clusterId);
        Timeline[] restored =
        [
            .. archive.Contents.Restorable.Where(each => later.Contains(each.Record))
                .DistinctBy(each => each.Record!.ClusterId),
        ];
        foreach (Timeline timeline in restored)
        {
            await job.Error.WriteLineAsync(
                "The source was restored or installed again later, and may have taken more writes. To list them, pass "
                + $"{_cluster.Name}={timeline.Record!.ClusterId} {_after.Name}={timeline.Bases[0].Revision}. "
                + $"Its writes up to that revision are only in a base, so restore timeline {timeline.Number} into a "
                + "copy to see them.");
        }

        return restored.Length > 0;
    }

    // The log can go on after its last time mark.
    private static bool MayHaveWritesAfter(TimelineWindow window, long revision) =>
        window.Until.Revision > revision || window.Until.Index < window.End.Last || window.Damage is not null;

    // The seal under which a promoted cluster starts does not end its writes.
    private static string? SealOf(TimelineWindow window) =>
        window.End.Source?.Seal is { } seal && seal != Seals.OfPromotion(window.Timeline.Record!.ParseClusterId())
            ? seal
            : null;

    private static string DescribeEnd(TimelineWindow last)
    {
        string end = $"The archive ends at {ArchiveTime.ToText(last.Until.Time)} (revision {last.Until.Revision})";
        return SealOf(last) is { } seal
            ? $"{end}. It reaches the source's seal {seal}, so the source has no later writes."
            : $"{end}. It does not reach a seal, so the source may have later writes.";
    }
}
