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

    /// <summary>The lowest version that the members report.</summary>
    public string? MemberVersion { get; init; }

    /// <summary>The lowest storage version that the members report.</summary>
    public string? DataVersion { get; init; }

    /// <summary>Whether the user has disabled the version compatibility checks.</summary>
    public bool AllowsAnyVersion { get; init; }

    public bool WantsSnapshot { get; init; }

    public bool HasSnapshotDestination { get; init; }

    /// <summary>The image whose pre-upgrade snapshot is finished or was skipped.</summary>
    public string? SnapshotDoneFor { get; init; }

    /// <summary>The requested image, or the current one while the upgrade is refused or waits for its snapshot.
    /// </summary>
    public string ForMembers => Refusal is null && !AwaitsSnapshot ? Requested : Settled!;

    /// <summary>A Job must not fail because of an untested new image.</summary>
    public string ForJobs => Settled ?? Requested;

    /// <summary>The release or etcd version that the members must report; null if it is not checked.</summary>
    public Version? ExpectedVersion => AllowsAnyVersion ? null : VersionSteps.OfImage(ForMembers);

    /// <summary>Why the requested image change is refused; null if it is not.</summary>
    public string? Refusal => IsChange && !AllowsAnyVersion
        ? VersionSteps.Refusal(
            VersionSteps.Parse(MemberVersion) ?? Releases.EtcdVersionOf(VersionSteps.OfImage(Settled!)),
            Requested,
            VersionSteps.Parse(DataVersion))
        : null;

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

    /// <summary>If the spec names no image, the cluster keeps its own, so that upgrading the operator restarts no
    /// members.</summary>
    private string Requested => Named ?? Settled ?? Default;

    private bool IsChange => HasFormed && Settled is not null && Settled != Requested;

    /// <summary>The next value of <see cref="Settled"/>. It changes only once all members have served with the new
    /// image, so reverting the spec is enough to roll back a bad one, and no member goes back to an earlier one.
    /// </summary>
    public string? Settle(PlanContext context)
    {
        bool HasServed(MemberContext member) =>
            member is { IsUpdated: true, IsHealthy: true } && context.Rollout.WayBackOf(member) is null;
        bool isDone = context.HasFormed && context.Members.All(HasServed);
        return Named is null || isDone ? ForMembers : Settled;
    }
}
