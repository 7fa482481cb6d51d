using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Clusters.Configuration;

/// <summary>Decides which image the members get, and whether an upgrade may begin. The pod template depends on the
/// result, so these rules run before <see cref="ClusterPlan"/>. <see cref="UpgradeRules"/> and
/// <see cref="VersionRules"/> act on it.</summary>
/// <param name="Named">The image that the spec names, directly or by its version.</param>
/// <param name="Settled">The last image that ran on all members.</param>
/// <param name="Default">The operator's image for new clusters.</param>
public sealed record ImageRules(string? Named, string? Settled, string Default)
{
    public bool HasFormed { get; init; }

    /// <summary>The lowest etcd version that the members report.</summary>
    public string? MemberVersion { get; init; }

    /// <summary>The lowest storage version (the version of the database's format) that the members report.</summary>
    public string? DataVersion { get; init; }

    /// <summary>Whether the user has disabled the version compatibility checks.</summary>
    public bool AllowsAnyVersion { get; init; }

    public bool WantsSnapshot { get; init; }

    public bool HasSnapshotDestination { get; init; }

    /// <summary>The old image of the upgrade whose pre-upgrade snapshot has been verified or skipped; null if no
    /// upgrade has reached that point.</summary>
    public string? SnapshotDoneFor { get; init; }

    /// <summary>The image for the members' pods. It is the requested image, unless the upgrade is refused or still
    /// waits for the backup snapshot that must precede it. In those cases the members keep the last image that ran on
    /// all of them.</summary>
    public string ForMembers => Refusal is null && !AwaitsSnapshot ? Requested : Settled!;

    /// <summary>The image for Jobs. It is the last image that ran on all members, if there is one, because a Job must
    /// not fail due to an untested new image.</summary>
    public string ForJobs => Settled ?? Requested;

    /// <summary>The release or etcd version that the members must report; null if it is not checked.</summary>
    public Version? ExpectedVersion => AllowsAnyVersion ? null : VersionSteps.OfImage(ForMembers);

    /// <summary>Why the requested image change is refused; null if it is not.</summary>
    public string? Refusal
    {
        get
        {
            if (!IsChange || AllowsAnyVersion)
                return null;

            // A cluster that already runs such a release may still pull it from another registry.
            if (Releases.IsRetired(Requested) && !VersionSteps.HaveSameVersionTag(Settled!, Requested))
            {
                return $"This operator does not move a cluster to release {Releases.OfImage(Requested)}. Choose " +
                    $"{Releases.OldestSupported} or later.";
            }

            Version? runningVersion =
                VersionSteps.Parse(MemberVersion) ?? Releases.EtcdVersionOf(VersionSteps.OfImage(Settled!));
            return VersionSteps.Refusal(runningVersion, Requested, VersionSteps.Parse(DataVersion));
        }
    }

    /// <summary>The requested version change; null if there is none or it is refused. Rolling back to the last image
    /// that ran on all members does not count.</summary>
    public DesiredUpgrade? Upgrade =>
        IsChange && Refusal is null && !VersionSteps.HaveSameVersionTag(Settled!, Requested)
            ? new DesiredUpgrade(Settled!, VersionSteps.NameOf(Requested))
            {
                TakesSnapshot = WantsSnapshot,
                HasDestination = HasSnapshotDestination,
            }
            : null;

    public bool AwaitsSnapshot =>
        Upgrade is { TakesSnapshot: true, HasDestination: true } && SnapshotDoneFor != Settled;

    /// <summary>The image that the cluster should run. If the spec names no image, an existing cluster keeps the image
    /// that it has, so that upgrading the operator restarts no members.</summary>
    public string Requested => Named ?? Settled ?? Default;

    private bool IsChange => HasFormed && Settled is not null && Settled != Requested;

    /// <summary>Returns the image to record as the last one that ran on all members (<see cref="Settled"/>). That
    /// record changes only once all members have served with the new image. Reverting the spec is therefore enough to
    /// roll back a bad image, and no member goes back to an image that is older than the recorded one.</summary>
    public string? Settle(PlanContext context)
    {
        // WayBackOf returns the earlier settings to which a member would return after a failure. It returns null once
        // the member has worked with the desired settings.
        bool HasServed(MemberContext member) =>
            member is { IsUpdated: true, IsHealthy: true } && context.Rollout.WayBackOf(member) is null;
        bool isDone = context.HasFormed && context.Members.All(HasServed);
        return Named is null || isDone ? ForMembers : Settled;
    }
}
