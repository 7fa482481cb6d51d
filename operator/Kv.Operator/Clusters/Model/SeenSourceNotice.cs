namespace Kv.Operator.Clusters.Model;

/// <summary>What the archive of a replaced source says.</summary>
/// <param name="SeenAt">When the operator first saw the mark.</param>
/// <param name="ArchivedRevision">The last revision that the archive has.</param>
public sealed record SeenSourceNotice(DateTimeOffset SeenAt, long ArchivedRevision);
