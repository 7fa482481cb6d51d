using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Reports version problems. Members keep their current version, and the earlier rules keep maintaining the
/// cluster.</summary>
public static class VersionRules
{
    /// <summary>Reports an unsupported version change.</summary>
    public static ClusterAction? Refuse(PlanContext context) => context.Desired.VersionRefusal is { } refusal
        ? new ClusterAction.Blocked(
            BlockReason.UnsupportedVersion, refusal + " The members keep their current version.")
        : null;

    /// <summary>Blocks the plan if a member reports another version than its image's tag names, because later upgrades
    /// would be checked against the wrong version. Returns null if all versions match.</summary>
    public static ClusterAction? CompareToDesired(PlanContext context)
    {
        if (context.Desired.Version is not { } desired)
            return null;

        // An image's tag is either a release number of kv-node, such as 10.2.0, or the etcd version that it reports.
        bool isRelease = Releases.IsRelease(desired);
        string? Reported(MemberContext member) => isRelease ? member.Answer?.Release : member.Answer?.Version;
        MemberContext? other = context.Ready.FirstOrDefault(member =>
            member is { IsHealthy: true, IsOutdated: false } && Reported(member) is { Length: > 0 } reported &&
            VersionSteps.Parse(reported) != desired);
        string kind = isRelease ? "release" : "version";
        return other is null
            ? null
            : new ClusterAction.Blocked(
                BlockReason.UnexpectedVersion,
                $"The image of {other.Name} is tagged {desired}, but the member reports {kind} " +
                $"{Reported(other)}. Use an image whose tag matches its {kind}.");
    }

    /// <summary>Waits until all healthy members report the same storage version, because an upgrade is complete only
    /// then. Returns null if they agree.</summary>
    public static ClusterAction? AwaitData(PlanContext context)
    {
        int versions = context.Ready.Where(member => member.IsHealthy)
            .Select(member => member.Answer!.DataVersion).Distinct(StringComparer.Ordinal).Count();
        return versions > 1 ? context.Wait("all members to agree on the storage version") : null;
    }

    /// <summary>Checks the cluster version that the members report, and returns null if it is in order. All members
    /// must eventually report the same cluster version, and that version must not be newer than any member's own
    /// version. The cluster version may be older, because kv-node keeps it low enough for etcd 3.5 to join.</summary>
    public static ClusterAction? CompareCluster(PlanContext context)
    {
        (MemberContext Member, Version Cluster)[] reports =
        [
            .. context.Ready.Where(member => member.IsHealthy)
                .Select(member => (member, VersionSteps.Parse(member.Answer!.ClusterVersion)!))
                .Where(each => each.Item2 is not null),
        ];
        foreach ((MemberContext member, Version cluster) in reports)
        {
            if (VersionSteps.Parse(member.Answer!.Version) is { } runs && VersionSteps.IsLater(cluster, runs))
            {
                return new ClusterAction.Blocked(
                    BlockReason.UnexpectedVersion,
                    $"{member.Name} runs version {runs}, which is older than the cluster version {cluster}. " +
                    "Set a newer version in the spec.");
            }
        }

        if (reports.Select(each => each.Cluster).Distinct().Count() <= 1)
            return null;

        // The members get time to agree after a restart. Once all have been ready for long, a disagreement is a
        // problem.
        bool isLate = context.Ready.All(member => member.Pod is { ReadySince: { } since } &&
            context.Now - since >= context.Desired.Times.RollDeadline);
        string answers = string.Join(", ", reports.Select(each => $"{each.Member.Name} reports {each.Cluster}"));
        return isLate
            ? new ClusterAction.Blocked(
                BlockReason.UnexpectedVersion,
                $"The members disagree on the cluster version: {answers}. Check their logs.")
            : context.Wait($"all members to agree on the cluster version ({answers})");
    }
}
