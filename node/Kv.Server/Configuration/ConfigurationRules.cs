using System.Text;

namespace Kv.Server.Configuration;

/// <summary>Validates combinations of flags. Uses etcd's error texts where they exist.</summary>
internal static class ConfigurationRules
{
    private const long ElectionMillisecondsMax = 50_000;
    private const int HeartbeatsPerElectionMin = 5;
    private const int SocketNameBytesMax = 107; // Linux's limit, excluding the terminating zero

    private static readonly string[] Listeners =
        ["listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"];

    /// <summary>Adds any errors to <see cref="Settings.Faults"/>.</summary>
    public static void Check(Settings settings)
    {
        foreach (string name in Listeners)
            CheckCanBeBound(settings, name);
        if (!Version.TryParse(settings.Text("announced-version"), out Version? announced) || announced.Build < 0)
            settings.Faults.Add("--announced-version must be MAJOR.MINOR.PATCH");
        CheckAdvertised(settings, "initial-advertise-peer-urls");
        CheckAdvertised(settings, "advertise-client-urls");
        CheckTiming(settings);

        bool isAdvertised = settings.IsGiven("advertise-client-urls") || !settings.AreValid("advertise-client-urls");
        if (settings.IsGiven("listen-client-urls") && !isAdvertised && !settings.IsFromFile)
            settings.Faults.Add("--advertise-client-urls is required when --listen-client-urls is set explicitly");
    }

    private static void CheckCanBeBound(Settings settings, string name)
    {
        foreach (var url in settings.Urls(name))
        {
            if (!url.CanBeBound)
                settings.Faults.Add($"--{name}: expected IP in URL for binding ({url})");
            if (url.IsUnix && Encoding.UTF8.GetByteCount(url.Host) > SocketNameBytesMax)
            {
                settings.Faults.Add(
                    $"--{name}: a Unix socket path must not be longer than {SocketNameBytesMax} bytes ({url})");
            }
        }
    }

    private static void CheckAdvertised(Settings settings, string name)
    {
        foreach (var url in settings.Urls(name).Where(url => url.Host.Length == 0))
        {
            settings.Faults.Add(
                $"--{name} \"{settings.Text(name)}\" must be \"host:port\" (unexpected empty host ({url}))");
        }
    }

    private static void CheckTiming(Settings settings)
    {
        long heartbeat = settings.Integer("heartbeat-interval");
        long election = settings.Integer("election-timeout");
        if (heartbeat == 0)
            settings.Faults.Add("--heartbeat-interval must be >0 (set to 0ms)");
        if (election == 0)
            settings.Faults.Add("--election-timeout must be >0 (set to 0ms)");
        if (election > ElectionMillisecondsMax)
        {
            settings.Faults.Add(
                $"--election-timeout[{election}ms] is too long, " +
                $"and should be set less than {ElectionMillisecondsMax}ms");
        }

        bool areSound = settings.AreValid("heartbeat-interval", "election-timeout");
        if (areSound && election > 0 && heartbeat > election / HeartbeatsPerElectionMin)
        {
            settings.AddFaults(
                settings.IsGiven("election-timeout") ? "election-timeout" : "heartbeat-interval",
                $"--election-timeout[{election}ms] should be at least as {HeartbeatsPerElectionMin} times " +
                $"as --heartbeat-interval[{heartbeat}ms]");
        }

        const string HashCheck = "compact-hash-check-time";
        if (settings.Duration(HashCheck) <= TimeSpan.Zero)
            settings.Faults.Add($"--{HashCheck} must be >0 (set to {settings.Text(HashCheck)})");
    }
}
