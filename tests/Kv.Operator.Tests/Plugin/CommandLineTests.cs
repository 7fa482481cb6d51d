using Kv.Plugin.Commands;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Checks every command of the plugin, so that a new command cannot forget these rules.</summary>
[Quick]
public sealed class CommandLineTests
{
    private static IEnumerable<System.CommandLine.Command> Commands =>
        new CommandTree(default).Parse([]).RootCommandResult.Command.Subcommands;

    [Theory]
    [InlineData("-X")]
    [InlineData("--everything")]
    public void An_unknown_flag_is_never_taken_for_a_name(string flag)
    {
        string[] commands =
        [
            .. Commands.Where(each => each.Arguments.Count > 0).Select(each => each.Name),
            "move-leader demo", "accept demo", "restore demo --into", "standby demo --to-cluster",
        ];

        Assert.InRange(commands.Length, 20, 100);
        Assert.All(commands, command => Assert.Contains($"Unknown flag '{flag}'.", ErrorsOf($"{command} {flag}")));
    }

    [Fact]
    public void A_bad_value_is_reported_without_the_name_of_a_type()
    {
        string[] lines =
        [
            .. Commands.SelectMany(command => command.Options.Select(flag => $"{command.Name} demo {flag.Name}=x")),
        ];

        Assert.DoesNotContain(lines.SelectMany(ErrorsOf), each => each.Contains("System.", StringComparison.Ordinal));
        Assert.Equal(["--limit needs a whole number"], ErrorsOf("top demo --limit=x"));
    }

    [Theory]
    [InlineData("status")]
    [InlineData("backups")]
    [InlineData("top")]
    [InlineData("history")]
    [InlineData("lost-writes")]
    public void A_command_that_only_reads_has_formats_for_scripts(string command)
    {
        Assert.Empty(ErrorsOf($"{command} demo -o json").Concat(ErrorsOf($"{command} demo --output=yaml")));
        Assert.NotEmpty(ErrorsOf($"{command} demo -o xml"));
    }

    private static string[] ErrorsOf(string line) =>
        [.. new CommandTree(default).Parse(line.Split(' ')).Errors.Select(each => each.Message)];
}
