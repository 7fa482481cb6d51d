using Kv.Primitives;

namespace Kv.Server.Versions;

/// <summary>Cluster and storage versions. For the program's version, see <see cref="ProductText.ServerVersion"/>.
/// </summary>
internal static class ProductVersion
{
    /// <summary>The highest cluster version that this member may set: the lower of its announced version and
    /// <c>--max-cluster-version</c>. The default, 3.5, is the lowest version that supports everything kv-node writes to
    /// the log, so etcd 3.5 or later can take over the data. Raising a cluster version later is easy, but lowering it
    /// requires a cluster-wide downgrade.</summary>
    /// <param name="limit">MAJOR.MINOR.</param>
    public static Version HighestCluster(string announced, string limit)
    {
        var most = Version.Parse(limit + ".0");
        return PeerVersion.TryParse(announced, out PeerVersion own) && own.ToCluster() is var lower && lower < most
            ? lower
            : most;
    }

    /// <summary>The storage version assumed for a page file that records none.</summary>
    public const string UnmarkedStorage = "3.5.0";
}
