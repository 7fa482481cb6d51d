namespace Kv.Operator.Sites;

/// <summary>What happens to a standby's volumes next.</summary>
internal enum VolumeStep
{
    Keep,

    /// <summary>Start over on a new volume, and keep the present one.</summary>
    Add,

    /// <summary>Delete the present volume, which has no data, and go on with the one before it.</summary>
    Return,

    /// <summary>Delete the earlier volumes.</summary>
    DropEarlier,
}

/// <summary>What a pass knows about a standby's volumes.</summary>
/// <param name="Earlier">How many volumes the standby has left behind.</param>
internal sealed record StandbyVolumes(int Earlier)
{
    /// <summary>Whether no pod has been able to use the present volume for the node timeout.</summary>
    public bool IsNodeGone { get; init; }

    public bool IsKnownEmpty { get; init; }

    public bool IsFollowing { get; init; }

    /// <summary>Whether a pod could use the volume before the present one again.</summary>
    public bool IsPreviousBack { get; init; }
}

/// <summary>Moves a standby off a node that has died. The source's bucket may be lost too, so the old volume may have
/// the only copy. It stays until the new one has caught up, and is used again if its node returns first.</summary>
internal static class StandbyVolumeRules
{
    private const int EarlierMax = 2;

    public static VolumeStep Decide(StandbyVolumes volumes) => volumes switch
    {
        { Earlier: > 0, IsFollowing: true } => VolumeStep.DropEarlier,
        { IsPreviousBack: true, IsKnownEmpty: true } => VolumeStep.Return,
        { IsNodeGone: true, Earlier: < EarlierMax } => VolumeStep.Add,
        _ => VolumeStep.Keep,
    };
}
