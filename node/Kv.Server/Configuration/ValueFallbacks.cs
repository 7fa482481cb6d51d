using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>Replaces values that etcd starts with but that cannot be used as they are, and warns about each.</summary>
internal static class ValueFallbacks
{
    // The range of .NET's timers.
    private static readonly TimeSpan TimerMin = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan TimerMax = TimeSpan.FromDays(49);

    private static readonly TimeSpan ProgressMin = TimeSpan.FromMilliseconds(100);

    private static readonly string[] Positive =
        ["max-txn-ops", "max-request-bytes", "max-concurrent-streams", "snapshot-count"];

    private static readonly string[] NotNegative = ["backend-batch-limit", "compaction-batch-limit"];

    private static readonly string[] PositiveTimes =
        ["watch-progress-notify-interval", "warning-unary-request-duration"];

    private static readonly string[] Timers =
    [
        "backend-batch-interval", "corrupt-check-time", "compact-hash-check-time", "downgrade-check-time",
        "raft-read-timeout", "raft-write-timeout", "watch-progress-notify-interval", "data-check-time",
    ];

    public static void Apply(Settings settings)
    {
        string[] unusable =
        [
            .. Positive.Where(name => settings.Integer(name) == 0),
            .. NotNegative.Where(name => settings.Integer(name) < 0),
            .. PositiveTimes.Where(name => !IsPositive(settings.Text(name))),
            .. settings.Text("data-check-time").StartsWith('-') ? ["data-check-time"] : Array.Empty<string>(),
        ];
        foreach (string name in unusable)
            settings.Replace(name, FlagTable.Find(name)!.Default);

        foreach (string name in Timers)
        {
            TimeSpan given = settings.Duration(name);
            TimeSpan least = name == "watch-progress-notify-interval" ? ProgressMin : TimerMin;
            if (given > TimerMax)
                settings.Replace(name, GoDuration.Format(TimerMax));
            else if (IsPositive(settings.Text(name)) && given < least)
                settings.Replace(name, GoDuration.Format(least));
        }

        if (settings.Text("metrics") is not ("basic" or "extensive"))
            settings.Replace("metrics", "basic");
        if (settings.Text("auth-token").Length == 0)
            settings.Replace("auth-token", "simple");

        // With these two, etcd starts and leaves API v2 keys in place. kv-node cannot keep them, so it still checks.
        if (settings.Text("v2-deprecation") is "not-yet" or "write-only-skip-check")
            settings.Replace("v2-deprecation", "write-only");
    }

    // Judged by the text, because a TimeSpan is too coarse for "1ns".
    private static bool IsPositive(string duration) =>
        !duration.StartsWith('-') && duration.AsSpan().ContainsAnyInRange('1', '9');
}
