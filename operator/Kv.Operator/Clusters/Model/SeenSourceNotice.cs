namespace Kv.Operator.Clusters.Model;

/// <summary>Records that the operator has found a source notice in this cluster's archive.</summary>
/// <param name="SeenAt">When the operator first saw the notice.</param>
/// <param name="ArchivedRevision">The last revision that the archive has.</param>
public sealed record SeenSourceNotice(DateTimeOffset SeenAt, long ArchivedRevision);
