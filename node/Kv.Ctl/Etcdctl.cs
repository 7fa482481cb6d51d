using Kv.Ctl.Commands;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;

namespace Kv.Ctl;

/// <summary>The command line client. Its commands, flags, output and exit codes are those of etcdctl 3.7.</summary>
public static class Etcdctl
{
    /// <summary>Runs the command line of this process and returns the exit code.</summary>
    /// <param name="arguments">The arguments that follow the program's name.</param>
    public static async Task<int> RunAsync(string[] arguments, ICertificateReader certificates, OfflineCommands offline)
    {
        using var terminal = new ProcessTerminal(certificates, offline);
        return await RunAsync(arguments, terminal);
    }

    /// <summary>Runs a command line inside another program, on any operating system.</summary>
    /// <param name="variables">Take the place of the environment.</param>
    public static async Task<int> RunEmbeddedAsync(
        string[] arguments,
        IReadOnlyDictionary<string, string> variables,
        ICertificateReader certificates,
        OfflineCommands offline,
        CancellationToken cancellationToken)
    {
        using var terminal = new ConsoleTerminal(variables, certificates, offline, cancellationToken);

        // A command may block on its input before it first awaits anything.
        Task<int> running = Task.Factory.StartNew(
            () => RunAsync(arguments, terminal), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .Unwrap();
        try
        {
            return await running.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (terminal.IsTrapping)
        {
            return await running;
        }
    }

    internal static async Task<int> RunAsync(string[] arguments, Terminal terminal)
    {
        try
        {
            await DispatchAsync(arguments, terminal);
            return (int)ExitCode.Success;
        }
        catch (CommandException failure)
        {
            if (failure.Message.Length > 0)
                terminal.WriteErrorLine($"Error: {failure.Message}");
            return (int)failure.Code;
        }
        catch (OperationCanceledException) when (terminal.Interrupted.IsCancellationRequested)
        {
            terminal.WriteErrorLine("Error: context canceled");
            return (int)ExitCode.Error;
        }
    }

    private static async Task DispatchAsync(string[] arguments, Terminal terminal)
    {
        if (arguments is [Completion.Request, .. var typed])
        {
            terminal.WriteLines(CommandTree.Suggest(typed));
            return;
        }

        var path = CommandPath.Find(CommandTree.CreateRoot(), arguments);
        string name = string.Join(' ', path.Commands.Select(command => command.Name));
        string hint = $"\nRun '{name} --help' for usage.";
        if (path.UnknownWord is not null)
            throw new CommandException(ExitCode.Error, path.UnknownCommand(name) + hint);

        Arguments parsed = path.Parse();
        if (parsed.IsOn(Flag.Help))
        {
            terminal.Write(HelpText.Of(path));
            return;
        }

        // etcd's etcdctl prints help and exits with 0, which a script takes for success.
        if (path.Command.Run is not { } run)
            throw new CommandException(ExitCode.Error, path.MissingCommand(name) + hint);

        GlobalFlags.ApplyVariables(parsed, path.InheritedFlags, terminal);
        using var context = new CommandContext(parsed, terminal);
        await run(context);
    }
}
