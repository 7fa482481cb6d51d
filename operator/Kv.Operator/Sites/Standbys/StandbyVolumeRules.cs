namespace Kv.Operator.Sites.Standbys;

/// <summary>The next change to a standby's set of volumes.</summary>
internal enum VolumeStep
{
    Keep,

    /// <summary>The standby starts over on a new, empty volume. The volume that it has used so far is kept.</summary>
    Add,

    /// <summary>The present volume is deleted, and the standby returns to its previous volume, which can be reached
    /// again and has at least as much data.</summary>
    Return,

    /// <summary>The volume that the standby left behind most recently is deleted, because the volume in use has caught
    /// up with it.</summary>
    DropPrevious,
}

/// <summary>The facts about a standby's volumes from which the next step is chosen. The present volume is the volume in
/// use, and the previous volume is the newest of those that the standby has left behind.</summary>
/// <param name="Earlier">The number of volumes that the standby used earlier and still keeps.</param>
internal sealed record StandbyVolumes(int Earlier)
{
    /// <summary>Whether the volume that the standby uses has been out of reach for longer than the node timeout,
    /// because its node is down.</summary>
    public bool IsNodeGone { get; init; }

    /// <summary>Whether a person wants the standby to leave the data on the volume that it uses, so that it can follow
    /// another source. The person says so by naming the data's cluster in spec.standby.setAside.</summary>
    public bool IsGivenUp { get; init; }

    /// <summary>Whether the volume that the standby uses is certain to hold no data.</summary>
    public bool IsKnownEmpty { get; init; }

    /// <summary>Whether the standby's pod reports that it keeps up with replaying the source cluster's log.</summary>
    public bool IsFollowing { get; init; }

    /// <summary>How far the source cluster's log has been replayed onto the volume that the standby uses; null if that
    /// is not known.</summary>
    public StandbyPosition? Present { get; init; }

    /// <summary>How far, at least, the source cluster's log was replayed onto the volume that the standby left behind
    /// most recently; null if that is not known.</summary>
    public StandbyPosition? Previous { get; init; }

    /// <summary>Whether the standby has left a volume behind on a dead node, and a pod could use that volume
    /// again.</summary>
    public bool IsPreviousBack { get; init; }
}

/// <summary>Decides when a standby leaves a node that has died, and which of its volumes is deleted afterwards. The old
/// volume may have the only copy of the data, because the archive from which the standby was filled may be lost too, or
/// belong to another cluster by now. So the old volume is kept until the new volume has caught up, and is used again if
/// its node returns first.</summary>
internal static class StandbyVolumeRules
{
    private const int EarlierMax = 2;

    /// <summary>Chooses the next change to the volumes of a standby site, which starts over on a new volume when its
    /// node dies. The old volume is deleted once the new one has all its data. If the old volume can be reached again
    /// and has at least as much data, the standby returns to it.</summary>
    public static VolumeStep Decide(StandbyVolumes volumes)
    {
        if (volumes.IsGivenUp)
            return VolumeStep.Add;
        if (volumes.IsFollowing && Covers(volumes.Present, volumes.Previous))
            return VolumeStep.DropPrevious;
        if (volumes.IsPreviousBack && (volumes.IsKnownEmpty || Covers(volumes.Previous, volumes.Present)))
            return VolumeStep.Return;
        return volumes is { IsNodeGone: true, Earlier: < EarlierMax } ? VolumeStep.Add : VolumeStep.Keep;
    }

    private static bool Covers(StandbyPosition? one, StandbyPosition? other) =>
        other is not null && one?.Covers(other) == true;
}
