using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Mvccpb;
using static Kv.Ctl.Parsing.CommandException;

namespace Kv.Ctl.Commands;

internal sealed class WatchCommand(CommandContext context)
{
    private static readonly Flag
        Interactive = new("interactive", FlagKind.Switch, "read watch and progress commands from input", Letter: 'i'),
        Revision = new("rev", FlagKind.Number, "start at this revision"),
        Progress = new("progress-notify", FlagKind.Switch, "print the revision periodically while nothing changes");

    private readonly Terminal _terminal = context.Terminal;
    private readonly string? _key = Variable(context, "ETCDCTL_WATCH_KEY");
    private readonly string? _end = Variable(context, "ETCDCTL_WATCH_RANGE_END");
    private readonly Dictionary<Task, Watcher> _running = [];

    public static Command Definition => new(
        "watch [options] <key> [range_end] [-- command [arguments]]",
        "Print the changes to a key or a range of keys",
        context => new WatchCommand(context).RunAsync())
    {
        Details = """
            The command after -- runs once for each event. It gets the variables ETCD_WATCH_REVISION,
            ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.
            ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END can replace the key and range_end arguments.
            """,
        Flags = [Interactive, Revision, Progress, KeySpan.Prefix, KeyCommands.Previous],
    };

    private static string? Variable(CommandContext context, string name) =>
        context.Terminal.Variables.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;

    private async Task RunAsync()
    {
        if (_key is null && _end is not null)
            throw BadArguments($"ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END={GoString.Quote(_end)}");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_terminal.Interrupted);
        if (!context.Arguments.IsOn(Interactive))
        {
            await Start(context.Arguments, stop.Token);
            throw new CommandException(ExitCode.Interrupted, "watch is canceled by the server");
        }

        _ = context.Client; // A password prompt comes before the commands.
        try
        {
            while (await ReadLineAsync() is { } line)
                await ExecuteAsync(line, stop.Token);
            throw new CommandException(ExitCode.InvalidInput, "error reading watch request line: EOF");
        }
        finally
        {
            await stop.CancelAsync();
        }
    }

    /// <summary>Waits for input, but ends the command if a watch fails in the meantime.</summary>
    private async Task<string?> ReadLineAsync()
    {
        var line = Task.Run(_terminal.ReadLine);
        while (await Task.WhenAny([.. _running.Keys, line]) is var ended && _running.Remove(ended))
            await ended;
        return await line;
    }

    private async Task ExecuteAsync(string line, CancellationToken cancellationToken)
    {
        switch (GoString.Split(line))
        {
            case []:
                _terminal.WriteErrorLine($"Invalid command: {line} (watch and progress supported)");
                break;
            case ["watch"] when _key is null:
                _terminal.WriteErrorLine($"Invalid command {line} (command type or key is not provided)");
                break;
            case ["watch", .. var words]:
                Task watch = Start(new Arguments(Definition.Flags, words), cancellationToken);
                await Task.WhenAny(watch, _running[watch].Created);
                break;
            case ["progress", ..]:
                await Task.WhenAll(_running.Values.Select(watcher => watcher.RequestProgressAsync()));
                break;
            default:
                _terminal.WriteErrorLine($"Invalid command {line} (only support watch)");
                break;
        }
    }

    private Task Start(Arguments flags, CancellationToken cancellationToken)
    {
        string[] keys = flags.Words[..(flags.SeparatorIndex ?? flags.Words.Length)];
        string[] command = flags.Words[keys.Length..];
        if (flags.SeparatorIndex is not null && command.Length == 0)
            throw BadArguments("bad number of arguments (found separator --, but no commands)");
        if (_key is not null && keys.Length > 0)
            throw BadArguments("bad number of arguments (found conflicting environment key)");
        if (_key is not null)
            keys = _end is null ? [_key] : [_key, _end];
        if (keys.Length == 0)
            throw BadArguments("bad number of arguments");
        if (keys.Length == 2 && flags.IsOn(KeySpan.Prefix))
            throw BadArguments("`range_end` and `--prefix` are mutually exclusive");

        var span = KeySpan.Of(keys.Length > 2 ? keys[..1] : keys, flags);
        var request = new WatchCreateRequest
        {
            Key = span.Key,
            RangeEnd = span.End,
            StartRevision = flags.Number(Revision),
            PrevKv = flags.IsOn(KeyCommands.Previous),
            ProgressNotify = flags.IsOn(Progress),
        };
        var watcher = new Watcher(context.Client, request) { RequiresLeader = true };
        Task watch = FollowAsync(watcher, command, cancellationToken);
        _running[watch] = watcher;
        return watch;
    }

    private async Task FollowAsync(Watcher watcher, string[] command, CancellationToken cancellationToken)
    {
        WatchResponse last;
        try
        {
            last = await watcher.RunAsync(response => DeliverAsync(response, command), cancellationToken);
        }
        catch (RequestException failure)
        {
            last = new WatchResponse { Canceled = true, CancelReason = failure.Message };
        }

        _terminal.WriteErrorLine($"watch was canceled ({Watcher.ReasonOf(last)})");
        context.Printer.PrintKeys(last);
    }

    private async Task<bool> DeliverAsync(WatchResponse response, string[] command)
    {
        if (response.Events.Count == 0)
            _terminal.WriteLine($"progress notify: {response.Header.Revision}");
        context.Printer.PrintKeys(response);
        if (command.Length == 0)
            return true;
        try
        {
            foreach (Event change in response.Events)
            {
                await ChildProcess.RunAsync(
                    command,
                    ("ETCD_WATCH_REVISION", $"{response.Header.Revision}"),
                    ("ETCD_WATCH_EVENT_TYPE", GoString.Quote(Responses.TypeOf(change))),
                    ("ETCD_WATCH_KEY", GoString.Quote(change.Kv.Key.ToText())),
                    ("ETCD_WATCH_VALUE", GoString.Quote(change.Kv.Value.ToText())));
            }

            return true;
        }
        catch (CommandException failure)
        {
            string quoted = Responses.Show(command.Select(word => GoString.Quote(word)));
            _terminal.WriteErrorLine($"command {quoted} error ({failure.Message})");
            throw new CommandException(ExitCode.Error);
        }
    }
}
