namespace Kv.Operator.Clusters.Model;

/// <summary>Where the data of a volume was written.</summary>
public enum VolumeOrigin
{
    /// <summary>On this very volume, under this name.</summary>
    Here,

    /// <summary>On another volume, or under other addresses. No member may start from it unchanged.</summary>
    Copy,

    /// <summary>The claim has no record of its origin, so the data must be inspected.</summary>
    Unknown,
}

/// <summary>The progress of a pod that inspects the claim with this UID.</summary>
public sealed record VolumeInspection(string ClaimUid)
{
    /// <summary>Null until the inspection has succeeded.</summary>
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

    /// <summary>Whether the inspecting image can raise the revision to the <see cref="RevisionFloor"/>.</summary>
    public bool RaisesRevision { get; init; }

    public int Voters { get; init; }

    public bool IsLearner { get; init; }

    /// <summary>Whether the member's peer URL in the data is the one that it would get here.</summary>
    public bool HasOwnAddress { get; init; }
}
