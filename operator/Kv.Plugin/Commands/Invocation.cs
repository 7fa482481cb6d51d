using System.CommandLine;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>Defines the arguments that several commands share, and holds their values for one run of the
/// plugin.</summary>
internal sealed class Invocation(ParseResult parsed, CancellationToken interrupted)
{
    public static Option<string?> Namespace { get; } = Global("--namespace", "the cluster's namespace", "-n");

    public static Option<string?> Context { get; } = Global("--context", "the kubeconfig's context");

    public static Option<string?> Kubeconfig { get; } = Global("--kubeconfig", "the kubeconfig file");

    public static Option<string?> As { get; } = Global("--as", "the user to act as");

    public static Argument<string> Cluster { get; } = new("cluster") { Description = "the name of the KvCluster" };

    public static Option<bool> Yes { get; } = new("--yes", "-y") { Description = "do not ask" };

    public static Option<int> Minutes { get; } = new("--wait-minutes")
    {
        Description = "how long to follow the progress",
        DefaultValueFactory = _ => 60,
    };

    public static Option<string?> Secret { get; } = Text("--secret", "the Secret with the certificate or login to use");

    public static Option<string?> Member { get; } = Text("--member", "the member to ask, instead of the leader");

    public Screen Screen { get; } = Screen.OfConsole();

    public CancellationToken Interrupted => interrupted;

    public Kubectl Kubectl => new(
        [.. from flag in new[] { Context, Kubeconfig, As } where Of(flag) != null select $"{flag.Name}={Of(flag)}"],
        Of(Namespace),
        interrupted);

    public string Name => Of(Cluster)!;

    public ClusterChange Change =>
        new(Kubectl, Screen, Name) { IsConfirmed = Of(Yes), Timeout = TimeSpan.FromMinutes(Of(Minutes)) };

    public static Option<string?> Text(string name, string description) => new(name) { Description = description };

    public static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    public T? Of<T>(Option<T> option) => parsed.GetValue(option);

    public T? Of<T>(Argument<T> argument) => parsed.GetValue(argument);

    public bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };

    private static Option<string?> Global(string name, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, Recursive = true };
}

/// <summary>A subcommand, with the function that carries it out and returns the exit code.</summary>
internal sealed record Subcommand(Command Command, Func<Invocation, Task<int>> Run)
{
    public static Subcommand Of(string name, string description, Symbol[] symbols, Func<Invocation, Task<int>> run)
    {
        var command = new Command(name, description);
        foreach (Argument argument in symbols.OfType<Argument>())
            command.Add(argument);
        foreach (Option option in symbols.OfType<Option>())
            command.Add(option);
        return new Subcommand(command, run);
    }
}
