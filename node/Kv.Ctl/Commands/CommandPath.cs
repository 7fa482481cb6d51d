using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Ctl.Commands;

/// <summary>The command that a command line selects, with its ancestors. Flags may stand anywhere.</summary>
/// <param name="Rest">The command line without the command names.</param>
/// <param name="UnknownWord">A word that should have been a subcommand.</param>
internal sealed record CommandPath(IReadOnlyList<Command> Commands, IReadOnlyList<string> Rest, string? UnknownWord)
{
    public Command Command => Commands[^1];

    public IEnumerable<Flag> InheritedFlags => Commands.SkipLast(1).SelectMany(command => command.Flags);

    public IReadOnlyList<Flag> Flags => [.. Command.Flags, .. InheritedFlags, Flag.Help];

    public static CommandPath Find(Command root, IEnumerable<string> words)
    {
        List<Command> commands = [root];
        List<string> rest = [.. words];
        var path = new CommandPath(commands, rest, null);
        for (int index = 0; index < rest.Count && rest[index] != "--" && path.Command.Children.Count > 0;)
        {
            string word = rest[index];
            if (word.Length == 0 || word[0] == '-')
            {
                index += path.TakesNextWord(word) ? 2 : 1;
                continue;
            }

            if (path.Command.FindChild(word) is not { } child)
                return path with { UnknownWord = word };
            commands.Add(child);
            rest.RemoveAt(index);
        }

        return path;
    }

    /// <summary>The error for a command line that ends at a group of commands.</summary>
    public string MissingCommand(string typed) =>
        $"\"{typed}\" needs a command: {string.Join(", ", Command.Children.Select(child => child.Name))}";

    /// <summary>The error for <see cref="UnknownWord"/>.</summary>
    public string UnknownCommand(string typed)
    {
        string error = $"unknown command \"{UnknownWord}\" for \"{typed}\"";
        string? nearest = Spelling.Nearest(UnknownWord ?? "", Command.Children.Select(child => child.Name));
        return nearest is null ? error : $"{error}\nDid you mean \"{nearest}\"?";
    }

    public Arguments Parse()
    {
        try
        {
            return new Arguments(Flags, Rest);
        }
        catch (CommandException failure)
        {
            throw new CommandException(failure.Code, $"{failure.Message}\n{HelpText.Usage(this)}");
        }
    }

    private bool TakesNextWord(string word) =>
        (word.Length == 2 || word.StartsWith("--", StringComparison.Ordinal))
        && !word.Contains('=')
        && !Flags.Any(flag => flag.Kind == FlagKind.Switch && (word == $"--{flag.Name}" || word[1] == flag.Letter));
}
