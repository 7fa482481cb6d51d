using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Json;
using Kv.Sandbox.Kubelet;
using Kv.Sandbox.Processes;
using Spectre.Console;

namespace Kv.Sandbox.Commands;

/// <summary>The <c>up</c> command: starts a sandbox with the operator and a manifest's clusters.</summary>
internal sealed class UpCommand(IAnsiConsole console, SandboxFolder folder)
{
    private const string ReadyFile = "ready";
    private const string MarkVariable = "KV_SANDBOX";

    private static readonly string Home = AppContext.BaseDirectory;

    /// <summary>The manifest to apply; null for the demo.</summary>
    public string? Manifest { get; init; }

    public required string OperatorProgram { get; init; }

    public TimeSpan WaitTimeout { get; init; } = TimeSpan.FromMinutes(3);

    /// <summary>Whether this is the background process started by <c>up --detach</c>.</summary>
    public bool IsBackground { get; init; }

    /// <summary>Runs until it is interrupted.</summary>
    public async Task<int> RunAsync()
    {
        if (folder.Owner is { } owner && !IsBackground && !IsMarked)
            return RefuseSecond(owner);

        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => Stop(signal, stop));
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => Stop(signal, stop));

        // 'down' finds processes by their initial environment, so relaunch with the marker variable set.
        if (!IsMarked)
            return await RunMarkedAsync(stop.Token);
        try
        {
            if (!IsBackground)
                await folder.BeginAsync();
            return await RunSandboxAsync(stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
        catch (Exception fault) when (IsUserFacing(fault))
        {
            return Refuse(fault.Message);
        }
        finally
        {
            if (!IsBackground)
                folder.Remove();
        }
    }

    /// <summary>Starts the sandbox in the background and waits until the clusters are ready.</summary>
    public async Task<int> DetachAsync(IReadOnlyList<string> arguments)
    {
        if (folder.Owner is { } owner)
            return RefuseSecond(owner);
        try
        {
            await folder.BeginAsync();
        }
        catch (Exception fault) when (IsUserFacing(fault))
        {
            return Refuse(fault.Message);
        }

        string command = string.Join(' ', arguments.Append("--background").Select(Quote));
        using Process child = Start(
            ["setsid", "/bin/sh", "-c",
                $"exec {Quote(Program)} {command} > {Quote(folder.Output)} 2>&1 < /dev/null"]);
        folder.Own(child.Id);
        string ready = Path.Combine(folder.Path, ReadyFile);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        long shown = 0;
        while (!File.Exists(ready) && !child.HasExited)
        {
            shown = await ShowNewAsync(shown);
            await timer.WaitForNextTickAsync();
        }

        await ShowNewAsync(shown);
        if (File.Exists(ready))
            return 0;
        await folder.EndAsync();
        return 1;
    }

    /// <summary>The path of kv-sandbox, preferring a precompiled build. The process path cannot be used because it may
    /// be <c>dotnet</c>.</summary>
    private static string Program => Path.Combine(Home, "ahead", "kv-sandbox") is var ahead && File.Exists(ahead)
        ? ahead
        : Path.Combine(Home, "kv-sandbox");

    private bool IsMarked => Environment.GetEnvironmentVariable(MarkVariable) == folder.Path;

    /// <summary>Whether the error is reported by its message alone, without a stack trace.</summary>
    private static bool IsUserFacing(Exception fault) => fault is ApiFaultException or IOException or JsonException
        or TimeoutException or UnauthorizedAccessException or HttpRequestException or Win32Exception;

    private int RefuseSecond(int owner) =>
        Refuse($"A sandbox is already running in {folder.Path} (process {owner}). Stop it with 'down'.");

    private int Refuse(string why)
    {
        console.MarkupLineInterpolated($"[red]{why}[/]");
        return 1;
    }

    private async Task<long> ShowNewAsync(long shown)
    {
        if (!File.Exists(folder.Output))
            return shown;
        await using var file = new FileStream(folder.Output, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        file.Position = shown;
        using var reader = new StreamReader(file);
        console.Write(new Text(await reader.ReadToEndAsync()));
        return file.Position;
    }

    private static void Stop(PosixSignalContext signal, CancellationTokenSource stop)
    {
        signal.Cancel = true;
        stop.Cancel();
    }

    private async Task<int> RunMarkedAsync(CancellationToken stop)
    {
        // A terminal signals both processes, but a signal sent only to the parent must stop the sandbox too.
        using Process child = Start([Program, .. Environment.GetCommandLineArgs().Skip(1)]);
        await using (stop.Register(() => SystemCalls.Send(child.Id, SystemCalls.Term)))
            await child.WaitForExitAsync(CancellationToken.None);
        return child.ExitCode;
    }

    private Process Start(IReadOnlyList<string> command)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1));
        start.Environment[MarkVariable] = folder.Path;
        QuickStart.AddTo(start.Environment);
        return Process.Start(start) ?? throw new InvalidOperationException($"{command[0]} could not be started.");
    }

    private static string Quote(string word) => $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    private async Task<int> RunSandboxAsync(CancellationToken cancellationToken)
    {
        // Report manifest errors before starting anything.
        string manifest = await ReadManifestAsync(cancellationToken);
        await RequireNamespacesAsync(cancellationToken);
        var begun = Stopwatch.StartNew();
        console.MarkupLine("[bold]Starting a sandbox. Use it for evaluation and testing, not for production.[/]");
        console.MarkupLine("Pods run as local processes, without container isolation.");
        await using SandboxCluster cluster = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = folder.Path,
                Images = new ImageTable().Add("kv-node", StoreNode.Program).Add("kv-operator", OperatorProgram)
                    .Add("busybox", ""),
                Log = line => console.WriteLine(line),
            },
            cancellationToken);
        console.MarkupLineInterpolated(
            $"API server at {cluster.Url}, 5 nodes in 3 zones ({begun.Elapsed.TotalSeconds:0.0}s)");
        var applier = new Applier(cluster.Client, "kv-sandbox");
        foreach (string definition in Directory.EnumerateFiles(Path.Combine(Home, "crds"), "*.yaml").Order())
            await applier.ApplyAsync(await File.ReadAllTextAsync(definition, cancellationToken), cancellationToken);
        await applier.ApplyAsync(OperatorManifest.Read(), cancellationToken);
        IReadOnlyList<JsonObject> applied = await applier.ApplyAsync(manifest, cancellationToken);
        var progress = new Progress(console, cluster, begun);
        await progress.UntilReadyAsync(applied, WaitTimeout, cancellationToken);
        console.MarkupLineInterpolated($"ready after {begun.Elapsed.TotalSeconds:0.0}s");
        await progress.ShowAsync(applied, folder, cancellationToken);
        await File.WriteAllTextAsync(Path.Combine(folder.Path, ReadyFile), "", cancellationToken);
        if (!IsBackground)
            console.MarkupLine("Press Ctrl-C to stop the sandbox and delete its data.");
        await Pause.UntilAsync(cancellationToken);
        return 0;
    }

    private async Task<string> ReadManifestAsync(CancellationToken cancellationToken)
    {
        string path = Manifest ?? Path.Combine(Home, "Manifests", "demo.yaml");
        string text = await File.ReadAllTextAsync(path, cancellationToken);
        try
        {
            foreach (JsonObject value in YamlReader.Read(text))
            {
                if (value.Text("kind") is null || value.Text("apiVersion") is null
                    || value.Text("metadata", "name") is null)
                {
                    throw new JsonException("each document needs apiVersion, kind and metadata.name");
                }
            }
        }
        catch (JsonException fault)
        {
            throw new JsonException($"{path} is not a valid manifest: {fault.Message}", fault);
        }

        return text;
    }

    /// <summary>Pods need user and mount namespaces, which some machines forbid for unprivileged users.</summary>
    private static async Task RequireNamespacesAsync(CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo("unshare", ["--user", "--map-root-user", "--mount", "true"])
        {
            RedirectStandardError = true,
        };
        using Process trial = Process.Start(start)!;
        string said = await trial.StandardError.ReadToEndAsync(cancellationToken);
        await trial.WaitForExitAsync(cancellationToken);
        if (trial.ExitCode != 0)
            throw new IOException($"Enable unprivileged user namespaces to run the sandbox. Error: {said.Trim()}");
    }
}
