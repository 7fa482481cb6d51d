using System.CommandLine;
using System.Text;
using Kv.Backup;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The <c>archive history</c> command, which lists who changed a key or a prefix, and when. Notes about what
/// the list lacks go to the standard error.</summary>
internal sealed class HistoryCommand(
    JobCommand job, ArchiveSource source, TextWriter error, Func<ParseResult, ResultTable, int> print)
{
    private const int ChangesMax = 100_000;

    private readonly ClusterOptions _cluster = new("to wait until the archive has its latest writes");
    private readonly Option<string?> _key = new("--of") { Description = "the key whose changes to list" };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "instead, the prefix of the keys" };
    private readonly Option<string?> _limit = new("--limit") { Description = "list the newest so many; default: 1000" };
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
            RawText.Encode(key ?? prefix),
            isPrefix: key is null,
            (int)(TargetOptions.ReadNumber(parsed, _limit, ChangesMax) ?? 1000));
        (long since, long? timeline) = (ReadSince(parsed), TargetOptions.ReadNumber(parsed, _timeline, int.MaxValue));
        string sought = timeline is null ? "archive" : $"timeline {timeline}";
        RestoreTarget latest = await AskClusterAsync(parsed, token);
        bool isWhole = await source.TryOutAsync(parsed, async (folder, replay) =>
        {
            ArchiveReader archive = await source.OpenAsync(parsed, folder, latest, new ClusterAccess(), token);
            TimelineWindow[] windows =
                [.. archive.Windows.Where(each => (timeline ?? each.Timeline.Number) == each.Timeline.Number)];
            if (windows.Length == 0)
                throw new CommandFailedException($"{folder.Url} holds no {sought}");
            if (archive.IsBehind(latest))
                await error.WriteLineAsync($"The archive lacks writes up to revision {latest.ClusterRevision}.");
            bool isSound = await IsSoundAsync(archive.Contents.NewestLoss);
            foreach (TimelineWindow window in windows.Where(each => each.Until.Time >= since || each == windows[^1]))
                isSound &= await SearchAsync(history, window, since, replay, token);
            return isSound;
        });
        if (history is { Changes.Count: 0, MissingKey: { } unread })
            throw unread; // An empty list would say that nothing has changed.
        if (history.Omitted > 0)
            await error.WriteLineAsync($"{history.Omitted} earlier changes are not listed. Raise --limit to see them.");
        int exit = print(parsed, TableOf(history.Changes));
        if (history.MissingKey is { } missing)
            throw missing;
        return isWhole ? exit : throw new CommandFailedException("the archive is damaged, so changes may be missing");
    }

    private async Task<bool> SearchAsync(
        KeyHistory history, TimelineWindow window, long since, Replay replay, CancellationToken token)
    {
        await error.WriteLineAsync($"The {window}.");
        IReadOnlyList<string> skipped = await history.AddAsync(window, since, replay, token);
        foreach (string part in skipped)
            await error.WriteLineAsync(part);
        return !history.HasMetDamage && window.Damage is null;
    }

    private async Task<bool> IsSoundAsync(Exception? damage)
    {
        if (damage is not null)
            await error.WriteLineAsync($"Warning: {damage.Message}.");
        return damage is null;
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
            await error.WriteLineAsync($"The cluster may have later writes than the archive: {failure.Message}.");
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

    private static string WordOf(KeyOperation operation) => operation switch
    {
        KeyOperation.Create => "create",
        KeyOperation.Update => "update",
        KeyOperation.Delete => "delete",
        KeyOperation.LeaseRevoked => "lease-revoked",
        _ => "lease-expired",
    };

    private static ResultTable TableOf(IEnumerable<KeyChange> changes) => new(
        [
            new("time", "Time", "time"), new("timeline", "Timeline", "timeline"),
            new("revision", "Revision", "revision"), new("user", "User", "user"),
            new("operation", "Operation", "operation"), new("key", "Key", "key"),
            new("value bytes", "Value bytes", "valueBytes"), new("state before", "State before", "revisionBefore"),
        ],
        [
            .. changes.Select(each => new Cell[]
            {
                new(ArchiveTime.ToText(each.Time)), new(each.Timeline), new(each.Revision),
                new(GoString.Escape(Encoding.UTF8.GetBytes(each.User)), each.User is "" ? "-" : null),
                new(WordOf(each.Operation)), new(GoString.Escape(each.Key.Span)), new(each.ValueBytes),
                new(each.Revision - 1, $"--timeline={each.Timeline} --to-revision={each.Revision - 1}"),
            }),
        ],
        IsList: true);
}
