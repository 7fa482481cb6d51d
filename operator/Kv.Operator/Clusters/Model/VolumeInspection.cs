namespace Kv.Operator.Clusters.Model;

/// <summary>Where the data on a member's volume was written. A backup tool or a volume clone may have copied it from
/// elsewhere.</summary>
public enum VolumeOrigin
{
    /// <summary>The data was written on this same volume, by a member with the same name.</summary>
    Here,

    /// <summary>The data was written on another volume, or by a member with other addresses. No member may start from
    /// such data until it has been converted for a new cluster.</summary>
    Copy,

    /// <summary>No annotation of the claim says where its data was written, so a pod must inspect the data to find
    /// out.</summary>
    Unknown,
}

/// <summary>The progress of an inspection, in which a temporary pod mounts a member's claim and reports what data the
/// volume holds.</summary>
/// <param name="ClaimUid">The UID of the inspected claim.</param>
public sealed record VolumeInspection(string ClaimUid)
{
    /// <summary>What the inspection found on the volume; null until the inspection has succeeded.</summary>
    public VolumeContents? Contents { get; init; }

    /// <summary>Why the last attempt to inspect the volume failed; null if it did not.</summary>
    public string? Failure { get; init; }
}

/// <summary>What a temporary pod has found in the kv-node data directory on a member's volume.</summary>
public sealed record VolumeContents
{
    /// <summary>Why no cluster can start from the data on the volume; null if the data is usable.</summary>
    public string? Problem { get; init; }

    public string ClusterId { get; init; } = "";

    /// <summary>The term of the last entry in the Raft log on the volume.</summary>
    public ulong Term { get; init; }

    /// <summary>The index of the last entry in the Raft log on the volume.</summary>
    public ulong Index { get; init; }

    /// <summary>The revision of the database file on the volume. Writes that are only in the write-ahead log do not
    /// count.</summary>
    public long Revision { get; init; }

    /// <summary>Whether the image that ran the inspection is able to raise the data's revision to the minimum for a
    /// restored cluster (<see cref="RevisionFloor"/>).</summary>
    public bool RaisesRevision { get; init; }

    public int Voters { get; init; }

    public bool IsLearner { get; init; }

    /// <summary>Whether the member's peer URL, as stored in the data directory on the volume, is the URL that this
    /// KvCluster would give the member. If so, the data may have been written here, and need not be a copy from a
    /// cluster with another name or namespace.</summary>
    public bool HasOwnAddress { get; init; }
}
