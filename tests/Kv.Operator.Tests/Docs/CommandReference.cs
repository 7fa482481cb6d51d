using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the reference of commands from the help of the built programs.</summary>
internal static partial class CommandReference
{
    public const string Page = "docs/reference/commands.md";

    public static async Task<string> WriteAsync() =>
        $"""
        # Commands

        `tests/tools/regenerate.sh` generates this page from each command's `--help`. The server's [flags](flags.md),
        [etcdctl and etcdutl](etcdctl.md), and the [JSON output](../standalone/backup.md) have their own pages.

        ## The plugin
        {await SectionsAsync("kubectl-kv")}
        ## Backups and data directories
        {await SectionsAsync("kv-node", "snapshot")}{await SectionsAsync("kv-node", "archive")}{await SectionsAsync(
            "kv-node", "data")}
        ## The operator
        {await SectionsAsync("kv-operator")}
        """;

    /// <summary>The help of a command, and then that of each of its subcommands.</summary>
    private static async Task<string> SectionsAsync(string program, params string[] command)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, program), [.. command, "--help"]);
        start.Environment.Remove("TMPDIR"); // It is the default of a flag.
        string help = (await Tool.RunAsync(start, TimeSpan.FromMinutes(2))).Replace(
            "  kv-backup ", "  kv-node ", StringComparison.Ordinal);
        string title = string.Join(' ', [program == "kubectl-kv" ? "kubectl kv" : program, .. command]);
        List<string> sections = [$"\n### {title}\n\n```text\n{Padding().Replace(help, "").Trim()}\n```\n"];
        foreach (Capture name in Subcommands().Match(help).Groups["name"].Captures)
            sections.Add(await SectionsAsync(program, [.. command, name.Value]));
        return string.Concat(sections);
    }

    [GeneratedRegex(@"\nCommands:\n(?:  (?<name>[-a-z]+) .*\n)+")]
    private static partial Regex Subcommands();

    [GeneratedRegex("(?m) +$")]
    private static partial Regex Padding();
}
