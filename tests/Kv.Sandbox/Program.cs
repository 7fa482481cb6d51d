using System.CommandLine;
using Kv.Sandbox.Commands;
using Spectre.Console;

namespace Kv.Sandbox;

/// <summary>The entry point, with the <c>up</c> and <c>down</c> commands.</summary>
internal static class Program
{
    private const int WidthOfFiles = 1000;

    private static Task<int> Main(string[] arguments)
    {
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for the sandbox's kubeconfig, volumes and logs.",
            DefaultValueFactory = _ => ".sandbox",
            Recursive = true,
        };
        var root = new RootCommand(
            "Runs the operator in a simulated Kubernetes cluster whose API server, nodes and pods run locally. "
            + "Use it for evaluation and testing, not for production.");
        root.Options.Add(directory);
        if (Console.IsOutputRedirected)
        {
            // Disable line wrapping and colours when output is redirected.
            AnsiConsole.Profile.Width = WidthOfFiles;
            AnsiConsole.Profile.Capabilities.Ansi = false;
        }

        root.Subcommands.Add(Up(directory, arguments));
        root.Subcommands.Add(Down(directory));

        // The library would end the process two seconds after a signal, while the sandbox still cleans up.
        return root.Parse(arguments).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
    }

    private static Command Up(Option<string> directory, string[] arguments)
    {
        var manifest = new Argument<FileInfo?>("manifest")
        {
            Description = "YAML manifest to apply. Default: a three-member KvCluster named demo.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var detach = new Option<bool>("--detach")
        {
            Description = "Return when the clusters are ready, and keep the sandbox running in the background.",
        };
        var program = new Option<string?>("--operator")
        {
            Description = "Path of the operator executable. Default: the kv-operator built with the sandbox.",
        };
        var background = new Option<bool>("--background") { Hidden = true };
        var command = new Command("up", "Start a sandbox and create the clusters defined in a manifest.")
        {
            manifest, detach, program, background,
        };
        command.SetAction(async parsed =>
        {
            if (parsed.GetValue(manifest) is { Exists: false } missing)
            {
                await Console.Error.WriteLineAsync($"Manifest file not found: {missing.FullName}");
                return 1;
            }

            string kvOperator = Path.GetFullPath(
                parsed.GetValue(program) ?? Path.Combine(AppContext.BaseDirectory, "kv-operator"));
            if (!File.Exists(kvOperator))
            {
                await Console.Error.WriteLineAsync($"Operator executable not found: {kvOperator}");
                return 1;
            }

            var folder = new SandboxFolder(parsed.GetValue(directory)!);
            var up = new UpCommand(AnsiConsole.Console, folder)
            {
                Manifest = parsed.GetValue(manifest)?.FullName,
                IsBackground = parsed.GetValue(background),
                OperatorProgram = kvOperator,
            };
            return parsed.GetValue(detach) && !parsed.GetValue(background)
                ? await up.DetachAsync(arguments)
                : await up.RunAsync();
        });
        return command;
    }

    private static Command Down(Option<string> directory)
    {
        var command = new Command("down", "Stop the sandbox and delete all of its data.");
        command.SetAction(async parsed =>
        {
            var folder = new SandboxFolder(parsed.GetValue(directory)!);
            Console.WriteLine(await folder.EndAsync()
                ? $"Stopped and deleted the sandbox in {folder.Path}."
                : $"There is no sandbox in {folder.Path}.");
            return 0;
        });
        return command;
    }
}
