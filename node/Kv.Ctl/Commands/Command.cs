using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

/// <param name="Usage">The name, followed by the positional arguments.</param>
/// <param name="Run">Null for a group of subcommands.</param>
internal sealed record Command(string Usage, string Summary, Func<CommandContext, Task>? Run = null)
{
    public string Name => Usage.Split(' ')[0];

    public string Details { get; init; } = "";

    /// <summary>Subcommands inherit these flags.</summary>
    public IReadOnlyList<Flag> Flags { get; init; } = [];

    public IReadOnlyList<Command> Children { get; init; } = [];

    /// <summary>Finds a subcommand by its name or a unique prefix: scripts commonly write "compact".</summary>
    public Command? FindChild(string word)
    {
        Command[] matches = [.. Children.Where(child => child.Name.StartsWith(word, StringComparison.Ordinal))];
        return matches is [var only] ? only : Array.Find(matches, child => child.Name == word);
    }
}
