using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Ctl.Terminals;

namespace Kv.Plugin.Kube;

/// <summary>Calls the API server by running kubectl, so that every kind of login and proxy works as it does for the
/// user's own kubectl commands.</summary>
/// <param name="Flags">The global kubectl flags that select the kubeconfig, the context and the user.</param>
/// <param name="Namespace">The namespace of the calls. If it is null, they use the context's namespace.</param>
internal sealed partial record Kubectl(string[] Flags, string? Namespace, CancellationToken Interrupted)
{
    /// <summary>The flag that gives our writes their own field manager. kubectl's default is not safe, because Flux
    /// removes the fields of every manager whose name begins with "kubectl", even if Git never sets those
    /// fields.</summary>
    public const string ManagerFlag = "--field-manager=kv-admin";

    /// <summary>How often a cleanup starts kubectl again after a signal has ended it.</summary>
    public const int RestartsMax = 3;

    private static readonly TimeSpan SignalDelayMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromMinutes(15);
    private static readonly TaskCompletionSource FirstCall = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static int _callCount;

    /// <summary>The kubeconfig context that the flags select. It is null if the calls use the current
    /// context.</summary>
    public string? Context =>
        Flags.LastOrDefault(each => each.StartsWith("--context=", StringComparison.Ordinal))?.Split('=', 2)[1];

    /// <summary>The global flags and the namespace that the user has given, each with a leading space.</summary>
    public string Place =>
        string.Concat(QuotedFlags.Select(flag => $" {flag}")) + (Namespace is null ? "" : $" -n {Quote(Namespace)}");

    /// <summary>The global flags, quoted for a shell. If a flag is repeated, only its last value is kept, because
    /// kubectl also uses only the last one.</summary>
    public IEnumerable<string> QuotedFlags =>
        Flags.GroupBy(flag => flag.Split('=')[0]).Select(repeated => Quote(repeated.Last()));

    /// <summary>Adds the user's flags to the commands in a text from the operator, which knows only the namespace. A
    /// command that already names a site stays as it is.</summary>
    public string WithScope(string text) =>
        NamespaceFlag().Replace(text, flag => string.Join(' ', [flag.Value, .. QuotedFlags]));

    public Process Start(params string[] arguments)
    {
        string[] space = Namespace is null ? [] : [$"--namespace={Namespace}"];
        string program = ProgramSearch.Find("kubectl") ??
            throw new PluginException("cannot start kubectl, because it is not in your PATH");
        var start = new ProcessStartInfo(program, [.. Flags, .. space, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardInputEncoding = new UTF8Encoding(false),
            StandardOutputEncoding = Encoding.UTF8,
        };
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception exception)
        {
            throw new PluginException($"cannot start kubectl: {exception.Message}");
        }
    }

    public Task<string> RunAsync(params string[] arguments) => SendAsync(null, arguments);

    public async Task<JsonNode> GetAsync(params string[] arguments) =>
        Parse(await RunAsync(["get", "--output=json", .. arguments]));

    /// <summary>Returns the API server's answer as it is. For a large list, that is much faster than
    /// <see cref="GetAsync"/>, for which kubectl decodes and encodes each object.</summary>
    public async Task<JsonNode> GetRawAsync(string path) => Parse(await RunAsync("get", $"--raw={path}"));

    /// <summary>Whether <see cref="GetRawAsync"/> is sure to reach the right site. It is not if the server's URL has a
    /// path, by which a proxy such as Rancher selects the site, because older kubectl releases drop that path.
    /// </summary>
    public async Task<bool> CanGetRawAsync()
    {
        JsonNode config = Parse(await RunAsync("config", "view", "--output=json"));
        string site = Named("contexts", Context ?? config.Text("current-context")).Text("context.cluster");
        string server = Named("clusters", site).Text("cluster.server");
        return Uri.TryCreate(server, UriKind.Absolute, out Uri? url) && url.AbsolutePath == "/";

        JsonNode? Named(string list, string name) => Array.Find(config.Items(list), each => each.Text("name") == name);
    }

    /// <summary>Gets an object or a list. Returns null after any failure, for example if the object is missing or the
    /// user may not read it.</summary>
    public async Task<JsonNode?> FindAsync(params string[] arguments)
    {
        try
        {
            return await GetAsync(arguments);
        }
        catch (PluginException)
        {
            return null;
        }
    }

    /// <summary>Returns null if the object is missing. Unlike <see cref="FindAsync"/>, it throws for any other failure.
    /// </summary>
    public async Task<JsonNode?> GetIfExistsAsync(string entity)
    {
        string json = await RunAsync("get", "--output=json", "--ignore-not-found", entity);
        return string.IsNullOrWhiteSpace(json) ? null : Parse(json);
    }

    public async Task<JsonNode> CreateAsync(JsonNode entity, params string[] flags) =>
        Parse(await SendAsync(entity, ["create", "--output=json", "--filename=-", ManagerFlag, .. flags]));

    /// <summary>Overwrites an existing object.</summary>
    public Task ReplaceAsync(JsonNode entity) => SendAsync(entity, ["replace", "--filename=-", ManagerFlag]);

    public Task PatchAsync(string entity, JsonObject patch) =>
        RunAsync("patch", entity, "--type=merge", $"--patch={patch.ToJsonString()}", ManagerFlag);

    /// <summary>Returns the namespace that the calls use. If the user gave none, that is the context's
    /// namespace.</summary>
    public async Task<string> ResolveNamespaceAsync()
    {
        string name = Namespace ?? await RunAsync("config", "view", "--minify", "--output=jsonpath={..namespace}");
        return string.IsNullOrWhiteSpace(name) ? "default" : name.Trim();
    }

    public static string Quote(string word) =>
        word.All(each => char.IsAsciiLetterOrDigit(each) || "-_=./:@".Contains(each))
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private static JsonNode Parse(string output)
    {
        try
        {
            return JsonNode.Parse(output)!;
        }
        catch (JsonException)
        {
            throw new PluginException("kubectl has printed something other than the JSON that was asked for");
        }
    }

    // The first kubectl call of the process runs alone, because each of several concurrent calls would ask the user to
    // log in.
    private async Task<string> SendAsync(JsonNode? input, string[] arguments)
    {
        if (Interlocked.Increment(ref _callCount) > 1)
            await FirstCall.Task;
        try
        {
            return await CallAsync(input, arguments, RestartsMax);
        }
        finally
        {
            FirstCall.TrySetResult();
        }
    }

    private async Task<string> CallAsync(JsonNode? input, string[] arguments, int restartsLeft)
    {
        using Process process = Start(arguments);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Interrupted);
        TimeSpan limit = CallTimeout;
        deadline.CancelAfter(limit);
        var prompts = new LoginPrompts(text =>
        {
            Console.Error.Write(text);
            deadline.CancelAfter(limit = LoginTimeout);
        });
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(deadline.Token);
            Task<string> error = prompts.ReadAsync(process.StandardError, deadline.Token);
            await WriteInputAsync(process, input);
            await process.WaitForExitAsync(deadline.Token);
            Interrupted.ThrowIfCancellationRequested();
            if (process.ExitCode == 0)
                return await output;

            // SIGHUP, SIGINT or SIGTERM to the process group can end kubectl before the plugin has noticed the signal.
            // A call that cannot be interrupted is a cleanup, and is repeated unless it may have created an object.
            if (process.ExitCode is 129 or 130 or 143)
            {
                await Task.Delay(SignalDelayMax, Interrupted);
                if (!Interrupted.CanBeCanceled && input is null && restartsLeft > 0)
                    return await CallAsync(input, arguments, restartsLeft - 1);
            }

            string cause = WithoutRetries(await error);
            if (cause.StartsWith("error: ", StringComparison.Ordinal))
                cause = $"kubectl{cause["error".Length..]}";
            string site = Context is null ? "" : $"in the context {Context}: ";
            throw new PluginException(site + (cause.Length > 0 ? cause : $"kubectl {arguments[0]} has failed"));
        }
        catch (OperationCanceledException) when (!Interrupted.IsCancellationRequested)
        {
            throw new PluginException($"kubectl {arguments[0]} did not end within {limit.TotalMinutes} minutes");
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    private static async Task WriteInputAsync(Process process, JsonNode? input)
    {
        try
        {
            await using StreamWriter writer = process.StandardInput;
            await writer.WriteAsync(input?.ToJsonString());
        }
        catch (IOException)
        {
            // kubectl has ended without reading its input. Its exit code and its message say why.
        }
    }

    // Removes the log lines that kubectl prints for each retry before its final error message.
    private static string WithoutRetries(string error) => string.Join('\n', error.Trim().Split('\n')
        .Where(line => line is not ['E', >= '0' and <= '9', ..]).DefaultIfEmpty(error.Trim()));

    [GeneratedRegex("(?<=(^|[^'\"])kubectl .* )-n (?>[a-z0-9-]+)(?! '?--(context|kubeconfig|as)=)")]
    private static partial Regex NamespaceFlag();
}
