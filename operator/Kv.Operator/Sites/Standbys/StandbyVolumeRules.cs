namespace Kv.Operator.Sites.Standbys;

/// <summary>What happens to a standby's volumes next.</summary>
internal enum VolumeStep
{
    Keep,

    /// <summary>Start over on a new volume, and keep the present one.</summary>
    Add,

    /// <summary>Delete the present volume, and go on with the one before it, which has more.</summary>
    Return,

    /// <summary>Delete the volume before the present one, which has less.</summary>
    DropPrevious,
}

/// <summary>What a pass knows about a standby's volumes.</summary>
/// <param name="Earlier">How many volumes the standby has left behind.</param>
internal sealed record StandbyVolumes(int Earlier)
{
    /// <summary>Whether no pod has been able to use the present volume for the node timeout.</summary>
    public bool IsNodeGone { get; init; }

    public bool IsKnownEmpty { get; init; }

    public bool IsFollowing { get; init; }

    /// <summary>Null if it is not known.</summary>
    public StandbyPosition? Present { get; init; }

    /// <summary>What the volume before the present one had at least; null if it is not known.</summary>
    public StandbyPosition? Previous { get; init; }

    /// <summary>Whether a pod could use that volume again.</summary>
    public bool IsPreviousBack { get; init; }
}

/// <summary>Moves a standby off a node that has died. The source's archive may be lost too, or be another cluster's by
/// now, so the old volume may have the only copy. It stays until the new one has all that it had, and is used again if
/// its node returns first.</summary>
internal static class StandbyVolumeRules
{
    private const int EarlierMax = 2;

    public static VolumeStep Decide(StandbyVolumes volumes)
    {
        if (volumes.IsFollowing && Covers(volumes.Present, volumes.Previous))
            return VolumeStep.DropPrevious;
        if (volumes.IsPreviousBack && (volumes.IsKnownEmpty || Covers(volumes.Previous, volumes.Present)))
            return VolumeStep.Return;
        return volumes is { IsNodeGone: true, Earlier: < EarlierMax } ? VolumeStep.Add : VolumeStep.Keep;
    }

    private static bool Covers(StandbyPosition? one, StandbyPosition? other) =>
        other is not null && one?.Covers(other) == true;
}
