namespace Kv.Operator.Clusters.Model;

/// <summary>Where the data of a volume was written.</summary>
public enum VolumeOrigin
{
    /// <summary>The data was written on this same volume, by a member with the same name.</summary>
    Here,

    /// <summary>The data was written on another volume, or by a member with other addresses. No member may start from
    /// such data until it has been converted for a new cluster.</summary>
    Copy,

    /// <summary>The claim has no record of its origin, so the data must be inspected.</summary>
    Unknown,
}

/// <summary>The progress of a pod that inspects the claim with this UID.</summary>
public sealed record VolumeInspection(string ClaimUid)
{
    /// <summary>What the inspection found on the volume; null until the inspection has succeeded.</summary>
    public VolumeContents? Contents { get; init; }

    /// <summary>Why the last attempt failed; null if it did not.</summary>
    public string? Failure { get; init; }
}

/// <summary>What an inspection found on a volume.</summary>
public sealed record VolumeContents
{
    /// <summary>Why the data is unusable; null if it is usable.</summary>
    public string? Problem { get; init; }

    public string ClusterId { get; init; } = "";

    /// <summary>The term of the last log entry.</summary>
    public ulong Term { get; init; }

    /// <summary>The index of the last log entry.</summary>
    public ulong Index { get; init; }

    /// <summary>The revision of the database, without the entries that only the log has.</summary>
    public long Revision { get; init; }

    /// <summary>Whether the image that ran the inspection is able to raise the data's revision to the minimum for a
    /// restored cluster (<see cref="RevisionFloor"/>).</summary>
    public bool RaisesRevision { get; init; }

    public int Voters { get; init; }

    public bool IsLearner { get; init; }

    /// <summary>Whether the peer URL that the data records for the member is the URL that the member would get in this
    /// KvCluster.</summary>
    public bool HasOwnAddress { get; init; }
}
