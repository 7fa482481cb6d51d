using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Writes the members' image and versions, and any upgrade in progress, into a cluster's status.</summary>
internal static class VersionReport
{
    /// <summary>Writes into a new status the last image that has run on all members, the lowest versions that the
    /// members report, and any upgrade in progress.</summary>
    /// <param name="status">A status whose member entries are already up to date.</param>
    public static void Write(KvClusterStatus status, ClusterLayout layout, PlanContext context)
    {
        IList<KvMemberStatus> members = status.Members!;
        status.Image = layout.IsStandby ? layout.Images.ForMembers : layout.Images.Settle(context);

        // A member that does not respond counts with the version that it last reported, because the checks of an
        // upgrade start from the oldest version that any member may run.
        status.Version = OldestOf(members.Select(line => line.Version)) ?? status.Version;
        status.Release = ReleaseOf(members);
        status.DataVersion =
            OldestOf(context.Members.Select(member => member.Answer?.DataVersion)) ?? status.DataVersion;
        status.Upgrade = ReleaseUpgradeOf(layout, status.Image) ?? VersionUpgradeOf(layout, context, status.Version);
    }

    /// <summary>Returns the lowest of the versions; null if all are missing. A version that cannot be parsed counts as
    /// the lowest.</summary>
    private static string? OldestOf(IEnumerable<string?> versions) =>
        versions.Where(version => !string.IsNullOrEmpty(version))
            .MinBy(version => Version.TryParse(version!.Split('-')[0], out Version? parsed) ? parsed : new Version());

    /// <summary>Returns the lowest kv-node release that the members have reported. Returns null if a member has
    /// reported an etcd version but no release, because that member's release is unknown.</summary>
    private static string? ReleaseOf(IList<KvMemberStatus> members) =>
        members.Any(line => line is { Version.Length: > 0, Release: null })
            ? null
            : OldestOf(members.Select(line => line.Release));

    /// <summary>Describes an upgrade to or from a kv-node release by its image tags, because two releases can report
    /// the same etcd version. Returns null if no such upgrade is in progress.</summary>
    /// <param name="settledImage">The last image that all members have run.</param>
    private static KvUpgradeStatus? ReleaseUpgradeOf(ClusterLayout layout, string? settledImage)
    {
        if (layout.Images.Upgrade is not { } upgrade || upgrade.From != settledImage)
            return null;
        bool involvesRelease =
            Releases.OfImage(upgrade.From) is not null || Releases.OfImage(layout.Images.Named ?? "") is not null;
        return involvesRelease
            ? new KvUpgradeStatus { From = VersionSteps.NameOf(upgrade.From), To = upgrade.To }
            : null;
    }

    /// <summary>Describes an upgrade by the etcd versions that the members report. Returns null if no upgrade is in
    /// progress, and also if the members are moving to an image whose tag is not an etcd version.</summary>
    /// <param name="oldest">The lowest etcd version that any member has reported.</param>
    private static KvUpgradeStatus? VersionUpgradeOf(ClusterLayout layout, PlanContext context, string? oldest)
    {
        if (layout.Images.AwaitsSnapshot)
            return new KvUpgradeStatus { From = oldest, To = layout.Images.Upgrade!.To };
        if (context.Desired.Version is not { } wanted || Releases.IsRelease(wanted))
            return null;

        bool runsOtherVersion = VersionSteps.Parse(oldest) is { } running && running != wanted;
        bool hasMembersLeft = context.Members.Any(member => member.IsOutdated || member.Answer is null);
        return runsOtherVersion && hasMembersLeft
            ? new KvUpgradeStatus { From = oldest, To = wanted.ToString() }
            : null;
    }
}
