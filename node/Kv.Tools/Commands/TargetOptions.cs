using System.CommandLine;
using System.Globalization;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that name a moment in an archive.</summary>
internal sealed class TargetOptions
{
    private readonly Option<string?> _time = new("--to-time")
    {
        Description = "the state at this time, with its zone, such as 2026-01-31T12:00:00Z",
    };

    private readonly Option<string?> _revision = new("--to-revision") { Description = "the state at this revision" };

    private readonly Option<string?> _index = new("--to-index")
    {
        Description = "the state after this log entry, as a dry run has printed it",
    };

    private readonly Option<string?> _deleted = new("--before-deletion-of")
    {
        Description = "the state just before this key was last deleted",
    };

    private readonly Option<string?> _timeline = new("--timeline")
    {
        Description = "number of the timeline, if several could be meant",
    };

    public Command AddTo(Command command)
    {
        foreach (Option option in new Option[] { _time, _revision, _index, _deleted, _timeline })
            command.Options.Add(option);
        return command;
    }

    public RestoreTarget Read(ParseResult parsed, ulong clusterId)
    {
        if (new[] { _time, _revision, _index, _deleted }.Count(each => parsed.GetValue(each) is not null) > 1)
        {
            throw new CommandFailedException(
                "give only one of --to-time, --to-revision, --to-index and --before-deletion-of");
        }

        return new RestoreTarget
        {
            Time = parsed.GetValue(_time) is { } time ? ReadTime(time) : null,
            Revision = ReadNumber(parsed, _revision, long.MaxValue),
            Index = (ulong?)ReadNumber(parsed, _index, long.MaxValue),
            DeletedKey = parsed.GetValue(_deleted) is { } key ? RawText.Encode(key) : (ReadOnlyMemory<byte>?)null,
            Timeline = (int?)ReadNumber(parsed, _timeline, int.MaxValue),
            ClusterId = clusterId == 0 ? null : $"{clusterId:x}",
        };
    }

    /// <returns>Null if the flag is not given.</returns>
    public static long? ReadNumber(ParseResult parsed, Option<string?> option, long most)
    {
        if (parsed.GetValue(option) is not { } text)
            return null;
        return long.TryParse(text, NumberStyles.None, null, out long number) && number > 0 && number <= most
            ? number
            : throw new CommandFailedException($"{option.Name} must be a number from 1 to {most}, not '{text}'");
    }

    private static DateTime ReadTime(string text) => TimeText.ParseTime(text)
        ?? throw new CommandFailedException(
            $"--to-time must be a time with its zone, such as 2026-01-31T12:00:00Z, not '{text}'");
}
