using Kv.Primitives;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Versions;

/// <summary>Stops a member whose version is older than the cluster version, because it might not understand the log
/// entries of the other members.</summary>
/// <param name="announced">The version that this member reports.</param>
internal sealed class VersionGuard(string announced, MembershipStore members, ILogger log)
{
    /// <summary>Logs the reason and returns true if this member must stop. Call this at startup and whenever the
    /// cluster version changes. Thread-safe.</summary>
    public bool IsTooOld()
    {
        if (!IsTooOld(announced, members.Version, members.Downgrade))
            return false;
        var cluster = Version.Parse(members.Version);
        Log.RefusedDowngrade(log, announced, cluster.ToString(fieldCount: 2));
        return true;
    }

    /// <summary>etcd's rule: a member may be older than the cluster only during a downgrade to that member's version.
    /// </summary>
    /// <param name="cluster">The cluster version; empty if it is not set yet.</param>
    /// <param name="downgrade">The target version of the current downgrade, or null.</param>
    public static bool IsTooOld(string announced, string cluster, string? downgrade)
    {
        bool isKnown = PeerVersion.TryParse(announced, out PeerVersion own);
        bool isOlder = isKnown && PeerVersion.TryParse(cluster, out PeerVersion agreed) && own < agreed;
        return isOlder && !(PeerVersion.TryParse(downgrade ?? "", out PeerVersion target) && target == own);
    }
}
