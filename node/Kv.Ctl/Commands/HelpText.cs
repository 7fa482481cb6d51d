using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

internal static class HelpText
{
    public static string Of(CommandPath path) =>
        $"{path.Command.Summary}\n\n{(path.Command.Details.Length > 0 ? path.Command.Details + "\n\n" : "")}"
        + $"{Usage(path)}\nRun \"etcdctl options\" to list the flags that all commands accept.\n";

    public static string Usage(CommandPath path)
    {
        Command command = path.Command;
        string usage = string.Join(' ', path.Commands.SkipLast(1).Select(each => each.Name).Append(command.Usage));
        string rest = command.Children.Count == 0
            ? "[flags]\n"
            : "[command]\n\nAvailable Commands:\n"
                + Align([.. command.Children.Select(each => (each.Name, each.Summary))]);
        return $"Usage:\n  {usage} {rest}\nFlags:\n{Of(path.Flags.Except(path.Commands[0].Flags))}";
    }

    public static string Of(IEnumerable<Flag> flags) =>
        Align([.. flags.OrderBy(flag => flag.Name, StringComparer.Ordinal).Select(Describe)]);

    private static (string, string) Describe(Flag flag)
    {
        string type = flag.Kind switch
        {
            FlagKind.Text => " string",
            FlagKind.Strings => " strings",
            FlagKind.Number => " int",
            FlagKind.Duration => " duration",
            _ => "",
        };
        return (
            (flag.Letter is null ? "    " : "") + flag.Spelling + type,
            flag.Default.Length == 0 ? flag.Description : $"{flag.Description} (default {flag.Default})");
    }

    private static string Align((string Name, string Description)[] rows)
    {
        int width = rows.Max(row => row.Name.Length);
        return string.Concat(rows.Select(row => $"  {row.Name.PadRight(width)}   {row.Description}\n"));
    }
}
