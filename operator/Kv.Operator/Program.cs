using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Kv.Client;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Hosting;
using Kv.Operator.Hosting.Caches;
using Kv.Operator.Hosting.CommandLine;
using Kv.Telemetry;
using Kv.Tools;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Operator;

/// <summary>The entry point. <c>kv-operator [flags]</c> runs the operator. <c>kv-operator crds [folder]</c> writes the
/// CRDs. <c>kv-operator schedule "30 3 * * *" [time zone]</c> prints a schedule's next runs. <c>kv-operator probe
/// URL</c> checks a running operator's health, because the image has no other HTTP client.</summary>
internal static class Program
{
    private const int ExitFailed = 1;
    private const int ExitRefused = 2;
    private const int RunsPrinted = 3;

    /// <summary>Runs the subcommand that the arguments name, or else the operator itself. Returns the process's exit
    /// code.</summary>
    private static async Task<int> Main(string[] arguments)
    {
        ProxyVariables.Install();
        switch (arguments)
        {
            case ["crds", .. string[] folder]:
                return WriteDefinitions(folder);
            case ["schedule", string cronExpression]:
                return PrintRuns(cronExpression, timeZone: null);
            case ["schedule", string cronExpression, string timeZone]:
                return PrintRuns(cronExpression, timeZone);
            case ["probe", string url]:
                return await HealthProbe.RunAsync(url, Console.Out, Console.Error);
            case ["--version" or "version"]:
                Console.Out.WriteLine($"kv-operator release: {Releases.Current}");
                return 0;
            case ["--help" or "-h" or "help", ..]:
                Console.Out.Write(OperatorOptions.Help);
                return 0;
            default:
                return await RunAsync(arguments);
        }
    }

    /// <summary>Writes the operator's CRDs as YAML, for the subcommand <c>crds</c>. Returns the process's exit
    /// code.</summary>
    /// <param name="folder">The arguments after the subcommand. If there is exactly one, it is the folder that gets a
    /// file for each CRD. Otherwise the CRDs go to standard output.</param>
    private static int WriteDefinitions(string[] folder)
    {
        foreach ((string name, string text) in CrdFiles.All())
        {
            if (folder is [var path])
                File.WriteAllText(Path.Combine(path, name), text);
            else
                Console.Out.Write("---\n" + text);
        }

        return 0;
    }

    /// <summary>Prints the next three run times of a snapshot schedule, using the same cron parser and time zone data
    /// as the running operator. Returns the process's exit code.</summary>
    private static int PrintRuns(string cronExpression, string? timeZone)
    {
        try
        {
            var schedule = CronSchedule.Parse(cronExpression, timeZone);
            DateTimeOffset? next = schedule.Next(DateTimeOffset.UtcNow);
            for (int run = 0; run < RunsPrinted && next is { } time; run++, next = schedule.Next(time))
                Console.Out.WriteLine(time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture));
            return 0;
        }
        catch (FormatException exception)
        {
            Console.Error.WriteLine($"{exception.Message}.");
            return ExitRefused;
        }
    }

    /// <summary>Checks the flags and environment variables, and runs the operator until it is stopped or
    /// fails.</summary>
    /// <returns>The process's exit code: 0 after a normal stop, 1 after a failure, and 2 for invalid
    /// settings.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "The top of the process: whatever ended it is told.")]
    private static async Task<int> RunAsync(string[] arguments)
    {
        var options = OperatorOptions.Parse(
            arguments, Environment.GetEnvironmentVariable, out IReadOnlyList<string> problems);
        var telemetry = ReadTelemetry(out IReadOnlyList<string> wrongVariables);
        problems = [.. problems, .. wrongVariables];
        if (problems.Count > 0)
        {
            Console.Error.WriteLine(string.Join('\n', problems));
            Console.Error.Write(OperatorOptions.Help);
            return ExitRefused;
        }

        if (FipsMode.LacksProvider())
        {
            Console.Error.WriteLine($"{FipsMode.MissingProvider}.");
            return ExitFailed;
        }

        // Each custom resource that is read from the API server loses its bulky, unused metadata, to save memory.
        KubernetesJson.Trim = UnusedMetadata.Drop;
        await using WebApplication app = OperatorHost.Build(options, telemetry);
        try
        {
            app.UseOperatorEndpoints();
            await app.StartAsync();
            await app.WaitForShutdownAsync(); // rethrows the exception of a failed background service
            return 0;
        }
        catch (Exception exception)
        {
            var logger = app.Services.GetRequiredService<ILogger>();
            Hosting.Controllers.Log.Failed(logger, exception.Message);
            return ExitFailed;
        }
    }

    /// <summary>Reads the settings for the export of traces and metrics from the OTEL_ environment variables.</summary>
    /// <param name="problems">A message for each variable whose value is invalid.</param>
    private static TelemetrySettings ReadTelemetry(out IReadOnlyList<string> problems)
    {
        var found = new List<string>();
        var identity = new TelemetryIdentity("kv-operator", Releases.Current, Environment.MachineName);
        var settings = new OtelVariables(Environment.GetEnvironmentVariable, found).Read(identity);
        problems = found;
        return settings;
    }
}
