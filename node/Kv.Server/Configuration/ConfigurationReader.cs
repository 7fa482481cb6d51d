using Kv.Backup;
using Kv.Files;
using Kv.Grpc.Discovery;
using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>The result of reading the configuration: start the node, print text and exit, or fail.</summary>
public abstract record ConfigurationOutcome
{
    /// <param name="Summary">The effective settings, as log fields.</param>
    public sealed record Start(
        NodeConfiguration Configuration,
        IReadOnlyList<ConfigurationNotice> Notices,
        IReadOnlyList<KeyValuePair<string, object?>> Summary) : ConfigurationOutcome;

    /// <summary>Help or version: exit code 0.</summary>
    public sealed record Print(string Output) : ConfigurationOutcome;

    /// <summary>One message that lists all errors: exit code 2.</summary>
    public sealed record Refuse(string Error) : ConfigurationOutcome;
}

/// <summary>The external inputs needed to read the configuration.</summary>
/// <param name="Environment">All environment variables.</param>
/// <param name="ReadFile">Reads a text file; throws an <see cref="IOException"/> that names the path.</param>
/// <param name="HasData">Whether the data directory already holds a member's data.</param>
public sealed record ConfigurationSources(
    IReadOnlyDictionary<string, string> Environment,
    Func<string, string> ReadFile,
    Func<StorageSettings, bool> HasData)
{
    /// <summary>The bytes of a file; throws as <see cref="ReadFile"/> does.</summary>
    public Func<string, byte[]> ReadBytes { get; init; } = UserFile.ReadBytes;

    /// <summary>Returns the machine's address, or null if it has no default route.</summary>
    public Func<string?> FindDefaultHost { get; init; } = DefaultHost.Find;

    public Func<string, IReadOnlyList<SrvAnswer>> LookupSrv { get; init; } = SrvAnswer.Lookup;

    /// <summary>Is called before any certificate is read, if the member will trust only CAs in its own files.</summary>
    public Action? IgnoreSystemAuthorities { get; init; }

    /// <summary>The name under which the program was invoked.</summary>
    public string Program { get; init; } = InvokedName.Own;
}

/// <summary>Builds a <see cref="NodeConfiguration"/> from flags, environment variables or a file. As in etcd, variables
/// apply only to flags that are not on the command line, and a configuration file replaces both.</summary>
public static class ConfigurationReader
{
    public static ConfigurationOutcome Read(IReadOnlyList<string> arguments, ConfigurationSources sources)
    {
        if (arguments is ["help", ..] or ["version", "--help"])
            return new ConfigurationOutcome.Print(ProductText.Usage(sources.Program));
        if (arguments is ["version", ..])
            return new ConfigurationOutcome.Print(ProductText.Version());
        if (FindMistypedCommand(arguments) is { } meant)
        {
            return new ConfigurationOutcome.Refuse(
                $"unknown command \"{arguments[0]}\"; did you mean '{InvokedName.Own} {meant}'?\n");
        }

        var settings = new Settings();
        if (!CommandLineReader.Read(arguments, settings))
            return new ConfigurationOutcome.Print(ProductText.Usage(sources.Program) + FlagTable.ToUsage());
        if (settings.Faults.Count == 0 && settings.Switch("version"))
            return new ConfigurationOutcome.Print(ProductText.Version());

        ReadBeyondFlags(settings, sources);
        settings.Notices.AddRange(FlagNotices.Of(settings));
        ValueFallbacks.Apply(settings);
        ConfigurationRules.Check(settings);
        DefaultHost.Apply(settings, sources.FindDefaultHost);
        bool hasData = sources.HasData(SettingsBinder.Storage(settings));
        if (!hasData)
            SrvDiscovery.Apply(settings, sources.LookupSrv);
        var configuration = SettingsBinder.Bind(settings);
        configuration = configuration with
        {
            Bootstrap = configuration.Bootstrap with
            {
                MinRevision = ReadMinimum(RestoredRevision.ReadMin, settings, sources),
                MinAuthRevision = ReadMinimum(RestoredAuthRevision.ReadMin, settings, sources),
            },
            Auth = configuration.Auth with { Jwt = TokenRules.Read(settings, sources.ReadBytes) },
            Log = configuration.Log with { Program = sources.Program },
            Telemetry = TelemetryBinder.Bind(settings, sources.Environment),
        };
        if (!hasData)
            BootstrapRules.Check(settings, configuration);
        TlsRules.Check(settings, configuration.Tls, configuration.Member);
        if (configuration is { Tls.Peer.TrustedAuthorities.Length: > 0, Telemetry.IsOn: false })
            sources.IgnoreSystemAuthorities?.Invoke();
        TlsRules.CheckFiles(configuration.Tls, configuration.Member, sources.ReadBytes, settings.Faults);
        TlsRules.AddNotices(configuration.Tls, configuration.Member, settings.Notices);
        return settings.Faults.Count > 0
            ? Refusal(settings, sources.Program)
            : new ConfigurationOutcome.Start(
                configuration, settings.Notices, new StartSummary(settings, configuration, hasData).ToFields());
    }

    private static string? FindMistypedCommand(IReadOnlyList<string> arguments) =>
        arguments is [string first, ..] && !first.StartsWith('-')
            ? Spelling.Nearest(first, ProductText.Commands.Select(command => command.Name))
            : null;

    private static long ReadMinimum(
        Func<Func<string, string?>, long> read, Settings settings, ConfigurationSources sources)
    {
        try
        {
            return read(name => sources.Environment.GetValueOrDefault(name));
        }
        catch (CommandFailedException fault)
        {
            settings.Faults.Add(fault.Message);
            return 0;
        }
    }

    private static void ReadBeyondFlags(Settings settings, ConfigurationSources sources)
    {
        string path = settings.IsGiven("config-file")
            ? settings.Text("config-file")
            : sources.Environment.GetValueOrDefault("ETCD_CONFIG_FILE", "");
        if (path.Length == 0)
        {
            EnvironmentReader.Read(sources.Environment, settings);
            return;
        }

        settings.BeginFile();
        settings.Notices.Add(new(
            LogLevel.Information,
            "loaded server configuration, other configuration command line flags and environment variables will be " +
            "ignored if provided",
            "path",
            path));
        try
        {
            new FileReader(path, settings).Read(sources.ReadFile(path));
        }
        catch (IOException fault)
        {
            settings.Faults.Add(fault.Message);
        }
    }

    private static ConfigurationOutcome.Refuse Refusal(Settings settings, string program)
    {
        string head = settings.Faults.Count == 1
            ? $"{program}: invalid configuration:"
            : $"{program}: invalid configuration ({settings.Faults.Count} errors):";
        string faults = string.Concat(settings.LocatedFaults().Select(fault => $"  {fault}\n"));
        string hints = string.Concat(settings.Hints.Select(hint => $"Warning: {hint}\n"));
        return new ConfigurationOutcome.Refuse($"{head}\n{faults}{hints}See '{program} --help'.\n");
    }
}
