using System.CommandLine;
using System.CommandLine.Help;
using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>Parses the command line and runs the subcommand. It also offers shell completions, and turns failures into
/// messages for the user.</summary>
internal sealed class CommandTree
{
    private const string CompletionScript = "#!/bin/sh\nexec kubectl kv __complete \"$@\"";

    private static readonly ParserConfiguration Literal = new() { ResponseFileTokenReplacer = null };

    private readonly CancellationToken _interrupted;
    private readonly Command _root = new("kubectl-kv", "Operates the clusters of KvOperator. Run it as kubectl kv.")
    {
        Invocation.Namespace, Invocation.Context, Invocation.Kubeconfig, Invocation.As,
        new HelpOption(), new VersionOption(),
    };

    public CommandTree(CancellationToken interrupted)
    {
        _interrupted = interrupted;
        Subcommand[] all =
        [
            StatusCommand.It,
            .. ReadingCommands.All, .. StoreCommands.All, .. RoutineCommands.All, .. RecoveryCommands.All,
            TopCommand.It, HistoryCommand.It, UndoCommand.It, AcceptCommand.It,
            DashboardCommand.It,
            StandbyCommand.It, SwitchoverCommand.It, PromoteCommand.It, LostWritesCommand.It,
            Subcommand.Of("completion", "Prints the script kubectl_complete-kv, to be saved in your PATH", [], run =>
            {
                run.Screen.Raw(CompletionScript);
                return Task.FromResult(0);
            }),
        ];
        foreach ((Command command, Func<Invocation, Task<int>> run) in all)
        {
            command.SetAction((parsed, _) => run(new Invocation(parsed, interrupted)));
            _root.Add(command);
        }
    }

    public ParseResult Parse(string[] arguments) => _root.Parse(StoreCommands.MarkEtcdctlArguments(arguments), Literal);

    public async Task<int> RunAsync(string[] arguments)
    {
        try
        {
            return arguments is ["__complete", .. var typed]
                ? await CompleteAsync(typed)
                : await Parse(arguments).InvokeAsync(
                    new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, default);
        }
        catch (Exception exception) when (_interrupted.IsCancellationRequested &&
            exception is OperationCanceledException or RpcException)
        {
            Screen.Note(
                "Interrupted. If this command has already requested a change, the operator still carries it out.");
            return Interruption.ExitCode;
        }
        catch (Exception exception)
            when (exception is PluginException or RpcException or IOException or UnauthorizedAccessException)
        {
            string cause = (exception as RpcException)?.Status.Detail ?? exception.Message;
            foreach (string line in $"Error: {cause}".Split('\n'))
                Screen.Note(line);
            return 1;
        }
    }

    /// <summary>Prints the shell completions for the last typed word, one on each line as kubectl expects. The last
    /// word may be empty.</summary>
    private async Task<int> CompleteAsync(string[] typed)
    {
        (string[] before, string word) = typed is [.. var start, var last] ? (start, last) : ([], "");
        ParseResult parsed = _root.Parse(before, Literal);
        Command command = parsed.CommandResult.Command;
        IEnumerable<string> candidates = word.StartsWith('-')
            ? command.Options.Concat(_root.Options).Select(option => option.Name)
            : command.Subcommands.Select(each => $"{each.Name}\t{each.Description}");
        if (!word.StartsWith('-') && command.Arguments.Count > 0)
            candidates = await NamesAsync(parsed, before);
        foreach (string candidate in candidates.Where(each => each.StartsWith(word, StringComparison.Ordinal)))
            Console.WriteLine(candidate);
        Console.WriteLine(":4"); // no file names
        return 0;
    }

    private async Task<IEnumerable<string>> NamesAsync(ParseResult parsed, string[] before)
    {
        string[] flagsWithOtherValues =
            ["-n", "--namespace", "--context", "--kubeconfig", "--as", "-o", "--output", "-l", "--selector"];
        if (flagsWithOtherValues.Contains(before[^1]))
            return [];
        Kubectl kubectl = new Invocation(parsed, _interrupted).Kubectl;
        string? name = parsed.CommandResult.Tokens.Count > 0 ? parsed.CommandResult.Tokens[0].Value : null;
        bool wantsSnapshot = before[^1] == "--snapshot";
        JsonNode[] items = (await kubectl.FindAsync(
            wantsSnapshot ? ClusterView.Snapshots : ClusterView.Resource, "--request-timeout=3s")).Items("items");
        if (wantsSnapshot || name is null)
        {
            return items.Where(each => name is null || each.Text(SnapshotField.Cluster) == name)
                .Select(each => each.Name());
        }

        bool wantsMember =
            before[^1] is "--member" or "--survivor" || parsed.CommandResult.Command.Name == "move-leader";
        return wantsMember
            ? items.Where(each => each.Name() == name).SelectMany(each => each.Items(ClusterField.Members))
                .Select(member => member.Text(MemberField.Name))
            : [];
    }
}
