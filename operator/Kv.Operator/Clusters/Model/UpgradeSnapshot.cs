namespace Kv.Operator.Clusters.Model;

/// <summary>The progress of the backup snapshot that the operator takes before it gives the members a new
/// version.</summary>
public enum UpgradeSnapshotStep
{
    /// <summary>The snapshot was requested; no member has been upgraded yet.</summary>
    Taking,

    /// <summary>The snapshot was verified, so the upgrade may proceed.</summary>
    Verified,

    /// <summary>The upgrade proceeds without a snapshot. Either no destination is configured, or a member needs the new
    /// image and no snapshot can be taken.</summary>
    Skipped,
}

/// <summary>The record of a pre-upgrade snapshot, saved before the KvSnapshot is created.</summary>
/// <param name="From">The image being upgraded from, which identifies the upgrade.</param>
/// <param name="Name">The KvSnapshot's name.</param>
/// <param name="Attempt">The attempt number, starting at 1.</param>
/// <param name="At">When the snapshot was requested. The KvSnapshot carries the same time, which distinguishes it from
/// the KvSnapshots of other upgrades.</param>
public sealed record UpgradeSnapshot(string From, string Name, int Attempt, DateTimeOffset At)
{
    public UpgradeSnapshotStep Step { get; init; }
}

/// <summary>The observed state of the KvSnapshot that the operator takes before an upgrade or a hibernation.</summary>
/// <param name="IsOurs">Whether the operator created this KvSnapshot for the present upgrade or hibernation.</param>
public sealed record ObservedUpgradeSnapshot(bool IsOurs)
{
    /// <summary>Whether the snapshot is complete and verified.</summary>
    public bool IsGood { get; init; }

    /// <summary>The UID of the KvSnapshot.</summary>
    public string Uid { get; init; } = "";

    public string Version { get; init; } = "";

    /// <summary>Whether the snapshot has not started, and its bucket or volume is no longer the one that the
    /// KvCluster's spec names.</summary>
    public bool HasOutdatedDestination { get; init; }

    /// <summary>When the snapshot succeeded or failed; null while it is unfinished.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Why the snapshot is waiting or has failed; empty if no problem is known.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Whether the kubelet cannot pull the image of the Job that takes the snapshot.</summary>
    public bool LacksImage { get; init; }
}
