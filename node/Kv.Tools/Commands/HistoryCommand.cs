using System.CommandLine;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive history</c> command, which lists who changed a key or a prefix, and when. Notes about what
/// the list lacks go to the standard error.</summary>
internal sealed class HistoryCommand(
    JobCommand job, ArchiveSource source, TextWriter error, Func<ParseResult, ResultTable, int> print)
{
    private readonly ClusterOptions _cluster = new("to wait until the archive has its latest writes");
    private readonly Option<string?> _key = new("--of") { Description = "the key whose changes to list" };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "instead, the prefix of the keys" };
    private readonly Option<string?> _limit = ChangeReport.CreateLimit();
    private readonly Option<string?> _timeline = new("--timeline") { Description = "only this timeline" };

    private readonly Option<string?> _since = new("--since")
    {
        Description = "only changes from this time on, such as 2026-01-31T12:00:00Z, or of this age, such as 2h",
    };

    public Command Build()
    {
        var command = new Command("history", "Lists the changes to a key or a prefix, with their times and users")
        {
            _key, _prefix, _since, _limit, _timeline,
        };
        return job.DefineWithExit(source.AddTo(_cluster.AddTo(command)), RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken token)
    {
        (string? key, string? prefix) = (parsed.GetValue(_key), parsed.GetValue(_prefix));
        if (key is "" || (key is null) == (prefix is null))
            throw new CommandFailedException("give either a key with --of, or a --prefix");
        var history = new KeyHistory(
            RawText.Encode(key ?? prefix), isPrefix: key is null, ChangeReport.ReadLimit(parsed, _limit))
        {
            TakenOver = ArchiveSource.ReadEarlier(),
        };
        var report = new ChangeReport(history, error);
        (long since, long? timeline) = (ReadSince(parsed), TargetOptions.ReadNumber(parsed, _timeline, int.MaxValue));
        string sought = timeline is null ? "archive" : $"timeline {timeline}";
        bool IsNamed(TimelineWindow window) => window.Timeline.Number == timeline;
        RestoreTarget latest = await AskClusterAsync(parsed, token);
        return await source.TryOutAsync(parsed, async (folder, replay) =>
        {
            ArchiveReader archive = await source.OpenAsync(parsed, folder, latest, new ClusterAccess(), token);
            TimelineWindow[] windows =
            [
                .. archive.WindowsUpTo(latest.Earlier).Where(each => timeline is null || IsNamed(each)),
            ];
            if (windows.Length == 0)
                throw new CommandFailedException($"{folder.Url} holds no {sought}");
            if (archive.IsBehind(latest))
                await error.WriteLineAsync($"The archive lacks writes up to revision {latest.ClusterRevision}.");
            await report.NoteAsync(archive.Contents.NewestLoss?.Message);
            foreach (TimelineWindow window in windows.Where(each => each.Until.Time >= since || each == windows[^1]))
                await report.SearchAsync(window, since, replay, token);
            AsOfOption.Warn(folder.Store, error);
            return await report.PrintAsync(table => print(parsed, table));
        });
    }

    // An unreachable cluster only causes a warning, because the history is most needed during an outage.
    private async Task<RestoreTarget> AskClusterAsync(ParseResult parsed, CancellationToken token)
    {
        ClusterAccess access = _cluster.Read(parsed);
        try
        {
            return await ArchiveSource.AskAsync(access, new RestoreTarget(), token);
        }
        catch (CommandFailedException failure)
        {
            await error.WriteLineAsync(
                $"The cluster may have later writes than the archive: {failure.Message}.", CancellationToken.None);
            return new RestoreTarget();
        }
    }

    private long ReadSince(ParseResult parsed) => parsed.GetValue(_since) switch
    {
        null => long.MinValue,
        var text when TimeText.ParseTime(text) is { } time => ArchiveTime.ToMark(time),
        var text when TimeText.ParseSpan(text) is { Ticks: > 0 } age =>
            ArchiveTime.ToMark(ArchiveTime.Now(TimeProvider.System)) - (long)age.TotalMilliseconds,
        var text => throw new CommandFailedException(
            $"--since must be a time with its zone, such as 2026-01-31T12:00:00Z, or an age such as 2h, not '{text}'"),
    };
}
