using Kv.Ctl.Connections;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>The commands that need no server.</summary>
internal static class HelpCommands
{
    public static IReadOnlyList<Command> All =>
    [
        Printing("version", "Show the version", _ =>
            $"etcdctl version: {ClusterClient.Version.ToString(3)}\n"
            + $"API version: {ClusterClient.Version.ToString(2)}\n"),
        Printing("options", "List the flags that all commands accept", _ =>
            "All commands accept these flags. Each has a variable, such as ETCDCTL_DIAL_TIMEOUT for --dial-timeout.\n\n"
            + HelpText.Of(GlobalFlags.All)),
        Printing("completion <bash|zsh|fish|powershell>", "Print a shell completion script", Script) with
        {
            Flags = [new("no-descriptions", FlagKind.Switch, "accepted for compatibility; no effect")],
        },
        Printing("help [command]", "Show the help of a command", words =>
            HelpText.Of(CommandPath.Find(CommandTree.CreateRoot(), words))),
    ];

    private static string Script(string[] words) =>
        words is [string shell] && Completion.Script("etcdctl", shell) is { } script
            ? script
            : throw new CommandException(ExitCode.Error, "completion needs a shell: bash, zsh, fish or powershell");

    private static Command Printing(string usage, string summary, Func<string[], string> text) =>
        new(usage, summary, context =>
        {
            context.Terminal.Write(text(context.Arguments.Words));
            return Task.CompletedTask;
        });
}
