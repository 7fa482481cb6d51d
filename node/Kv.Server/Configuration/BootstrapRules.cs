using Kv.Primitives;

namespace Kv.Server.Configuration;

/// <summary>Validates the initial cluster settings. A member that has data already knows its cluster, so it
/// ignores these settings and any errors in them.</summary>
internal static class BootstrapRules
{
    private static readonly string[] Discoveries = ["discovery", "discovery-endpoints"];

    /// <summary>Adds the errors that prevent a member without data from starting.</summary>
    public static void Check(Settings settings, NodeConfiguration configuration)
    {
        // If these flags were ignored, each machine would form a cluster of its own and accept writes.
        string[] discoveries = [.. Discoveries.Where(name => !settings.IsDefault(name))];
        settings.Faults.AddRange(discoveries.Select(name =>
            $"--{name} is not supported for a member without data; list the members in --initial-cluster instead"));
        if (!settings.IsDefault("proxy"))
            settings.Faults.Add("--proxy is not supported; use the 'gateway start' command to forward connections");
        bool areSound = settings.AreValid("name", "initial-cluster", "initial-advertise-peer-urls", "discovery-srv");
        if (discoveries.Length > 0 || !areSound)
            return;

        var faults = new List<string>();
        IReadOnlyList<InitialMember> members = InitialCluster.ReadMembers(settings.Text("initial-cluster"), faults);
        IReadOnlyList<NodeUrl> advertised = configuration.Member.AdvertisePeerUrls;

        // A joining member is identified by its entry alone. Host names are compared later, in ClusterJoin.
        InitialMember? own = InitialCluster.FindOwn(members, configuration.Member.Name, faults);
        bool isFounding = configuration.Bootstrap.IsNewCluster;
        if (own is not null && isFounding && PeerAddresses.CannotMatch(own.PeerUrls, advertised))
            faults.Add(InitialCluster.Mismatch(own, advertised));
        settings.AddFaults("initial-cluster", faults);
    }
}
