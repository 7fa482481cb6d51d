using System.CommandLine;
using System.CommandLine.Help;
using Kv.Ctl.Commands;
using Kv.Ctl.Parsing;
using Command = System.CommandLine.Command;
using GoCommand = Kv.Ctl.Commands.Command;

namespace Kv.Tools.Commands;

/// <summary>Reads a command line as etcd's tools do, which use Go's cobra and pflag: a flag may stand before its
/// command, the last of a repeated flag applies, and a unique prefix selects a command. etcdctl's parser applies those
/// rules, and System.CommandLine then gets the result in a form that has only one meaning.</summary>
public static class GoCommandLine
{
    /// <summary>Keeps System.CommandLine from reading <c>@name</c> as a file of arguments.</summary>
    internal static ParserConfiguration Literal { get; } = new() { ResponseFileTokenReplacer = null };

    /// <summary>Returns null after it has reported that the arguments are wrong or name no runnable command.</summary>
    public static ParseResult? Parse(RootCommand root, string program, IEnumerable<string> arguments, TextWriter error)
    {
        var path = CommandPath.Find(Describe(root), arguments);
        string[] names = [.. path.Commands.Skip(1).Select(command => command.Name)];
        string typed = string.Join(' ', [program, .. names]);
        try
        {
            var flags = new Arguments(path.Flags, path.Rest);
            if (flags.IsOn(Flag.Help) && (path.UnknownWord is null || names.Length > 0))
                return root.Parse([.. names, "--help"], Literal);
            if (path.UnknownWord is not null)
                return Refuse(error, path.UnknownCommand(typed), typed);

            ParseResult parsed = root.Parse(
                [.. names, .. path.Flags.Where(flags.Has).SelectMany(flag => Spell(flag, flags)), .. Words(flags)],
                Literal);
            if (parsed.Errors.Count == 0)
                return parsed;
            return path.Command.Children.Count > 0
                ? Refuse(error, path.MissingCommand(typed), typed)
                : Refuse(error, string.Join("\nError: ", parsed.Errors.Select(fault => fault.Message)), typed);
        }
        catch (CommandException failure)
        {
            string message = path.UnknownWord is null ? failure.Message : path.UnknownCommand(typed);
            return Refuse(error, message, typed);
        }
    }

    private static ParseResult? Refuse(TextWriter error, string message, string typed)
    {
        error.WriteLine($"Error: {message}");
        error.WriteLine($"Run '{typed} --help' for usage.");
        return null;
    }

    private static GoCommand Describe(Command command) => new(command.Name, Summary: "")
    {
        Flags = [.. command.Options.Where(option => option is not HelpOption).Select(Describe)],
        Children = [.. command.Subcommands.Select(Describe)],
    };

    private static Flag Describe(Option option)
    {
        FlagKind kind = option switch
        {
            Option<bool> or VersionOption => FlagKind.Switch,
            Option<long> or Option<ulong> => FlagKind.Number,
            Option<string[]> => FlagKind.Strings,
            _ => FlagKind.Text,
        };
        char? letter = option.Aliases.FirstOrDefault() is ['-', char alias] ? alias : null;
        return new Flag(option.Name[2..], kind, Description: "", Letter: letter);
    }

    // Formats a flag for System.CommandLine. A switch that is off is omitted, because all default to off. An empty
    // value must be a separate argument.
    private static string[] Spell(Flag flag, Arguments flags) => flag.Kind switch
    {
        FlagKind.Switch => flags.IsOn(flag) ? [$"--{flag.Name}"] : [],
        FlagKind.Number => [$"--{flag.Name}={flags.Number(flag)}"],
        _ => flags.Text(flag) is { Length: > 0 } text ? [$"--{flag.Name}={text}"] : [$"--{flag.Name}", ""],
    };

    private static string[] Words(Arguments flags) => flags.Words.Length > 0 ? ["--", .. flags.Words] : [];
}
