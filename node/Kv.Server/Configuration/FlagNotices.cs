using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Warnings about flags that are deprecated, risky or without effect.</summary>
internal static class FlagNotices
{
    private const long RecommendedRequestBytesMax = 10 * 1024 * 1024;

    private static readonly (string Name, string Message)[] Deprecated =
    [
        ("max-snapshots", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."),
        ("v2-deprecation", "--v2-deprecation is deprecated and scheduled for removal in v3.8."),
    ];

    public static IEnumerable<ConfigurationNotice> Of(Settings settings)
    {
        foreach ((_, string message) in Deprecated.Where(flag => settings.IsGiven(flag.Name)))
            yield return new(LogLevel.Warning, message);
        foreach (Flag flag in FlagTable.All.Where(flag => flag.Successor is not null && settings.IsGiven(flag.Name)))
            yield return Renamed(flag.Name, flag.Successor!, isOverridden: settings.IsGiven(flag.Successor!));

        foreach (Flag flag in settings.Changed())
        {
            if (flag.State == FlagState.Removed)
                yield return NoLongerSupported(flag);
            else if (flag.Reason.Length > 0)
                yield return new(LogLevel.Warning, $"flag \"-{flag.Name}\" has no effect", "reason", flag.Reason);
        }

        if (settings.Integer("max-request-bytes") > RecommendedRequestBytesMax)
        {
            yield return new(
                LogLevel.Warning, "exceeded recommended request limit", "max-request-bytes",
                settings.Text("max-request-bytes"));
        }

        if (settings.Switch("unsafe-no-fsync"))
            yield return new(LogLevel.Warning, "unsafe-no-fsync: a crash will lose acknowledged writes");
    }

    public static ConfigurationNotice NoLongerSupported(Flag flag) =>
        new(LogLevel.Warning, $"flag \"-{flag.Name}\" is no longer supported - ignoring");

    public static ConfigurationNotice Renamed(string name, string successor, bool isOverridden) => new(
        LogLevel.Warning, $"--{name} is deprecated", isOverridden ? "overridden-by" : "use-instead", $"--{successor}");
}
