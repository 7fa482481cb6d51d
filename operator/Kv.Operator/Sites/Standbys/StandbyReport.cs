using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Turns the answer of a standby's pod into the condition Following, and into status.standby.</summary>
internal static class StandbyReport
{
    /// <summary>While a standby only makes progress, its revision and time in the status are updated at most this
    /// often. That limits the writes to the API server.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);

    public static Assessment Assess(ClusterLayout layout, StandbyStatus? report)
    {
        if (report is null)
            return Assessment.False(nameof(StandbyState.Starting), "The standby's pod has not answered on port 2381.");

        // A fault of the standby itself, such as a damaged volume, is reported before the fate of its source.
        bool isAboutSource = report.State is StandbyState.SourceRestored or StandbyState.OtherCluster;
        return isAboutSource && SourceFates.Assess(report) is { } fate
            ? fate
            : Assessment.Of(report.IsFollowing, $"{report.State}", Describe(layout, report));
    }

    /// <summary>Returns the status.standby to save. The status saved so far (<paramref name="known"/>) stays if the pod
    /// has not reported, or if that status is recent and the standby has only replayed more of the source cluster's log
    /// since.</summary>
    public static KvStandbyStatus Merge(KvStandbyStatus known, StandbyStatus? report, DateTime now)
    {
        if (report is null)
            return known;
        bool isRecent = (now - known.AsOf)?.Duration() < ReportInterval;
        bool hasSameSource = known.SourceId == report.ClusterId && known.Timeline == report.Timeline &&
            known.SourceRelease == report.Release;
        bool hasSameChecks = known.Seal == report.Seal && known.VerifiedRevision == report.VerifiedRevision;
        bool hasSameAuth = known.AuthEnabled == report.IsAuthEnabled && known.Users == report.Rights?.Digest;
        bool hasOnlyAdvanced = hasSameSource && hasSameChecks && hasSameAuth;
        if (isRecent && hasOnlyAdvanced && report.IsFollowing)
            return known;

        return new KvStandbyStatus
        {
            SourceId = report.ClusterId,
            SourceRelease = report.Release,
            AuthEnabled = report.IsAuthEnabled,
            Users = report.Rights?.Digest,
            Timeline = report.Timeline,
            Revision = report.Revision,
            AsOf = report.AsOf,
            VerifiedRevision = report.VerifiedRevision,
            VerifiedHash = report.VerifiedHash,
            VerifiedAt = report.VerifiedAt,
            Seal = report.Seal,
            RestoreUid = known.RestoreUid,
        };
    }

    /// <summary>Returns the message of the condition Following, which tells the user how well a standby keeps up with
    /// its source's archive.</summary>
    private static string Describe(ClusterLayout layout, StandbyStatus report) => report.State switch
    {
        StandbyState.Starting =>
            "The standby is fetching a base snapshot from the source's archive, or waiting for the log that follows " +
            "the snapshot.",
        StandbyState.CatchingUp => "The standby replays older parts of the log.",
        StandbyState.Replaying => "The standby replays the source's writes.",
        StandbyState.SourceIdle => "The source reports that it has no new writes.",
        StandbyState.SourceSealed => $"The standby matches the source's seal {report.Seal}.",
        StandbyState.SourceSilent => $"The source has archived nothing since {report.AsOf:u}.",
        StandbyState.WrongKey => $"Add the archive's private key to the Secret {StandbyPod.IdentityOf(layout)}, " +
            $"as '{RestoreSource.IdentityKey}'. The standby reports: {report.Problem?.TrimEnd('.')}.",
        StandbyState.NoArchive => $"The standby keeps its data, and reports: {report.Problem?.TrimEnd('.')}. Check " +
            "the source's destination, namespace and cluster in spec.standby.",
        _ => $"The standby keeps its data, and reports: {report.Problem?.TrimEnd('.')}.",
    };
}
