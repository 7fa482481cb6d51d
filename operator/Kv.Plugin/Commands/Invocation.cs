using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>Defines the arguments that several commands share, and holds their values for one run of the
/// plugin.</summary>
internal sealed class Invocation(ParseResult parsed, CancellationToken interrupted)
{
    private const int UsualMinutes = 60;

    // The default encoder would escape characters of keys that are harmless outside HTML, such as + and &.
    private static readonly JsonSerializerOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, WriteIndented = true };

    public static Option<string?> Namespace { get; } = Global("--namespace", "the cluster's namespace", "-n");

    public static Option<string?> Context { get; } = Global("--context", "the kubeconfig's context");

    public static Option<string?> Kubeconfig { get; } = Global("--kubeconfig", "the kubeconfig file");

    public static Option<string?> As { get; } = Global("--as", "the user to act as");

    public static Argument<string> Cluster { get; } = Word("cluster", "the name of the KvCluster");

    public static Option<bool> Yes { get; } = new("--yes", "-y") { Description = "do not ask" };

    public static Option<int> Minutes { get; } =
        Number("--wait-minutes", "how long to follow the progress", UsualMinutes);

    public static Option<bool> Verbose { get; } = Flag("--verbose", "show each of the operator's steps");

    public static Option<string?> Output { get; } =
        new Option<string?>("--output", "-o") { Description = "print the facts for a script" }
            .AcceptOnlyFromAmong("json", "yaml");

    /// <summary>Another spelling of <c>--output json</c>, which scripts pass to history and lost-writes.</summary>
    public static Option<bool> Json { get; } = new("--json") { Hidden = true };

    public static Option<string?> Secret { get; } =
        ObjectName("--secret", "the Secret with the certificate or login to use");

    public static Option<string?> Member { get; } =
        ObjectName("--member", "the member to ask, instead of the leader");

    public Screen Screen { get; } = Screen.OfConsole();

    public CancellationToken Interrupted => interrupted;

    public Kubectl Kubectl => new(
        [.. from flag in new[] { Context, Kubeconfig, As } where Of(flag) != null select $"{flag.Name}={Of(flag)}"],
        Of(Namespace),
        interrupted);

    public string Name => Of(Cluster)!;

    public ClusterChange Change => new(Kubectl, Screen, Name)
    {
        IsConfirmed = Of(Yes),
        IsVerbose = Of(Verbose),
        Timeout = TimeSpan.FromMinutes(Of(Minutes)),
    };

    /// <summary>Whether the standard output must hold nothing but what <see cref="WriteData"/> writes.</summary>
    public bool WantsData => Of(Output) is not null || Of(Json);

    public static Argument<string> Word(string name, string description) =>
        RefuseFlags(new Argument<string>(name) { Description = description });

    /// <summary>Makes an unknown flag an error. The parser would otherwise take it for the argument's value.</summary>
    public static Argument<T> RefuseFlags<T>(Argument<T> argument)
    {
        argument.Validators.Add(CheckName);
        return argument;
    }

    /// <summary>Defines a flag whose value is the name of a Kubernetes object.</summary>
    public static Option<string?> ObjectName(string name, string description)
    {
        Option<string?> option = Text(name, description);
        option.Validators.Add(CheckName);
        return option;
    }

    public static Option<int> Number(string name, string description, int usual) => new(name)
    {
        Description = description,
        DefaultValueFactory = _ => usual,
        CustomParser = given => ParseNumber(given, $"{name} needs a whole number") ?? usual,
    };

    /// <summary>Reports a bad value with the given error, because the parser's own error names a .NET type.</summary>
    public static int? ParseNumber(ArgumentResult given, string error)
    {
        if (int.TryParse(given.Tokens[0].Value, CultureInfo.InvariantCulture, out int number))
            return number;
        given.AddError(error);
        return null;
    }

    public static Option<string?> Text(string name, string description) => new(name) { Description = description };

    public static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    public T? Of<T>(Option<T> option) => parsed.GetValue(option);

    public T? Of<T>(Argument<T> argument) => parsed.GetValue(argument);

    public bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };

    /// <summary>Prints a command's result in the format that the user has chosen.</summary>
    public void WriteData(JsonNode data)
    {
        if (Of(Output) == "yaml")
            new YamlOutput(Screen).Document(data);
        else
            Screen.Raw(data.ToJsonString(Readable));
    }

    private static void CheckName(SymbolResult given)
    {
        if (given.Tokens is [{ Value: ['-', ..] flag }, ..])
            given.AddError($"Unknown flag '{flag}'.");
        else if (given.Tokens is [{ Value: var name }] && name.Contains('/'))
            given.AddError($"The name '{name}' has a slash. Give the name alone, and its namespace with -n.");
    }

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
