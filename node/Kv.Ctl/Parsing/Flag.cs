namespace Kv.Ctl.Parsing;

internal enum FlagKind
{
    Switch,
    Text,

    /// <summary>A comma-separated list. Repeating the flag appends to it.</summary>
    Strings,
    Number,
    Duration,
}

/// <param name="Letter">The short form, as in <c>-w</c>.</param>
internal sealed record Flag(string Name, FlagKind Kind, string Description, string Default = "", char? Letter = null)
{
    public static readonly Flag Help = new("help", FlagKind.Switch, "show this help", Letter: 'h');

    public string Spelling => Letter is null ? $"--{Name}" : $"-{Letter}, --{Name}";
}
