namespace Kv.Operator.Clusters.Model;

/// <summary>Records that the operator has found a notice in this cluster's archive (the continuous backup of its log).
/// The notice says that a standby cluster at another site has been promoted, and has replaced this cluster.</summary>
/// <param name="SeenAt">When the operator first saw the notice.</param>
/// <param name="ArchivedRevision">The last revision that the archive has.</param>
public sealed record SeenSourceNotice(DateTimeOffset SeenAt, long ArchivedRevision);
