using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Reads <c>ETCD_*</c> variables for flags that are not on the command line. Setting a flag in both places is
/// an error, because the intent is ambiguous.</summary>
internal static class EnvironmentReader
{
    // These variables are not handled as flags here, but must not be reported as unknown.
    private static readonly string[] Special = ["ETCD_UNSUPPORTED_ARCH", "ETCD_VERIFY", "ETCD_CONFIG_FILE"];

    private static readonly Dictionary<string, Flag> ByVariable =
        FlagTable.All.ToDictionary(flag => flag.EnvironmentName, StringComparer.Ordinal);

    public static void Read(IReadOnlyDictionary<string, string> environment, Settings settings)
    {
        foreach ((string variable, string text) in environment.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            bool isOurs = variable.StartsWith(FlagTable.EnvironmentPrefix, StringComparison.Ordinal);
            if (!isOurs || text.Length == 0 || Special.Contains(variable))
                continue;

            // The value is not logged, because an unknown variable may hold a password.
            Flag? flag = ByVariable.GetValueOrDefault(variable);
            if (flag is null or { Name: "version" } or { State: FlagState.Removed })
                settings.Notices.Add(Unrecognized(variable));
            else if (settings.IsGiven(flag.Name))
                settings.Faults.Add(Shadowed(variable));
            else
                Give(settings, flag, text);
        }
    }

    private static void Give(Settings settings, Flag flag, string text)
    {
        settings.Give(flag, text, SettingOrigin.Environment);
        settings.Notices.Add(new(
            LogLevel.Information,
            "recognized and used environment variable",
            [new("variable-name", flag.EnvironmentName), new("variable-value", flag.Show(text))]));
    }

    private static ConfigurationNotice Unrecognized(string variable) =>
        new(LogLevel.Warning, "unrecognized environment variable", "environment-variable", variable);

    private static string Shadowed(string variable) =>
        $"conflicting environment variable \"{variable}\" is shadowed by corresponding command-line flag " +
        "(either unset environment variable or disable flag)";
}
