namespace Kv.Backup;

/// <summary>The clusters that came before a cluster, as far as an archive records them. All lists hold cluster IDs,
/// the nearest first. A cluster that a list lacks may still belong there, because earlier releases record no links.
/// </summary>
/// <param name="Lives">The cluster itself and its earlier lives. An earlier life is a cluster that has served in the
/// same place, whether or not its data was restored. A notice that one of them was replaced concerns this cluster too.
/// </param>
/// <param name="RestoredFrom">The cluster itself, and the clusters whose data it continues by restores alone.</param>
/// <param name="TakenOver">The clusters whose data it continues through a promotion, and those from before a
/// promotion in its place. A notice that one of them was replaced does not concern this cluster.</param>
public sealed record Lineage(
    IReadOnlyList<string> Lives, IReadOnlyList<string> RestoredFrom, IReadOnlyList<string> TakenOver)
{
    /// <summary>Whether the cluster is known to continue the other cluster's data, up to some moment.</summary>
    public bool Continues(string clusterId) => RestoredFrom.Contains(clusterId) || TakenOver.Contains(clusterId);
}
