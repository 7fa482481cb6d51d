using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvArchiveStatus : ApiModel
{
    [Description("The destination that this status is about.")]
    public string? Destination { get; set; }

    [Description("Hash of the destination, recipients and credentials with which the archiver last reported.")]
    public string? ReportedSettings { get; set; }

    [Description("Number of the timeline that is being archived. Earlier timelines may reach further back.")]
    public int? Timeline { get; set; }

    [Description("The first whole second of that timeline that can be restored. Unset while there is none.")]
    public DateTime? From { get; set; }

    [Description("The first revision that can be restored.")]
    public long? FromRevision { get; set; }

    [Description(
        "The last moment that can be restored. It is updated about twice a minute, or less often in a large fleet.")]
    public DateTime? Until { get; set; }

    [Description("Revision at that moment.")]
    public long? UntilRevision { get; set; }

    [ItemsMaximum(16)]
    [Description("The earlier timelines that can be restored, the oldest first.")]
    public IList<KvTimelineStatus>? EarlierTimelines { get; set; }

    [Description(
        "Set if this cluster began empty although the archive holds the writes of an earlier cluster with its name. " +
        "This is the timeline with the newest of those writes.")]
    public KvTimelineStatus? EarlierLife { get; set; }

    [Description(
        "The cluster that this one has replaced when it was promoted. Unset if there is none, or if an earlier " +
        "release made the promotion.")]
    public KvPredecessorStatus? TakenOverFrom { get; set; }

    [Description("Time when archiving went on after the last gap.")]
    public DateTime? GapEndedAt { get; set; }

    [Description(
        "Whether the archive says that a standby has taken over. If so, the archiver deletes nothing. Unset until " +
        "the archiver has looked.")]
    public bool? Replaced { get; set; }

    [Description("Time when the operator first saw that.")]
    public DateTime? ReplacedAt { get; set; }

    [Description("ID of the cluster that has taken over, if its mark proves that. This cluster then stops.")]
    public string? ReplacedBy { get; set; }

    [ItemsMaximum(KvOldKeyStatus.CountMax)]
    [Description("The keys that were removed from the recipients, but that older moments still need.")]
    public IList<KvOldKeyStatus>? OldKeys { get; set; }

    [Description("Hash of the destination, recipients and Secrets that the ArchiveVerified condition is about.")]
    public string? TrialSettings { get; set; }

    [Description("Name of the Job of the trial restore in progress.")]
    public string? TrialJob { get; set; }

    [Description("Time when the last trial restore ended, with whatever result.")]
    public DateTime? TriedAt { get; set; }

    [Description("Time when a trial restore last had the cluster's hash.")]
    public DateTime? VerifiedAt { get; set; }

    [Description("The timeline of that trial restore.")]
    public int? VerifiedTimeline { get; set; }

    [PreserveUnknownFields]
    [Description("Only the operator of release 10.6.0 uses this field.")]
    public KvRetiredStatus? DryRun { get; set; }
}

public sealed class KvPredecessorStatus : ApiModel
{
    [Description("ID of the replaced cluster, in hexadecimal.")]
    public string? ClusterId { get; set; }

    [Description("URL of that cluster's archive, which has the moments before the promotion.")]
    public string? Archive { get; set; }

    [Description("The timeline of that archive that this cluster continues.")]
    public int? Timeline { get; set; }

    [Description("The last revision of the replaced cluster that this cluster has taken over.")]
    public long? Revision { get; set; }
}

public sealed class KvTimelineStatus : ApiModel
{
    [Description("Number of the timeline.")]
    public int? Timeline { get; set; }

    [Description("ID of the cluster that wrote it, in hexadecimal.")]
    public string? ClusterId { get; set; }

    [Description(
        "The first whole second that can be restored. Unset if there is none, or if the identity Secret lacks the " +
        "key.")]
    public DateTime? From { get; set; }

    [Description("The first revision that can be restored.")]
    public long? FromRevision { get; set; }

    [Description("The last moment that can be restored.")]
    public DateTime? Until { get; set; }

    [Description("Revision at that moment.")]
    public long? UntilRevision { get; set; }
}
