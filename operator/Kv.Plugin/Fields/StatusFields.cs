using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of fields within a KvCluster's status.</summary>
internal static class StatusField
{
    public static readonly string Archive = PathOf(nameof(KvClusterStatus.Archive));
    public static readonly string ArchiveEarlierLife = PathOf(nameof(KvClusterStatus.Archive.EarlierLife));
    public static readonly string ArchiveEarlierTimelines = PathOf(nameof(KvClusterStatus.Archive.EarlierTimelines));
    public static readonly string ArchiveOldKeys = PathOf(nameof(KvClusterStatus.Archive.OldKeys));
    public static readonly string ArchiveReplaced = PathOf(nameof(KvClusterStatus.Archive.Replaced));
    public static readonly string ArchiveReplacedBy = PathOf(nameof(KvClusterStatus.Archive.ReplacedBy));
    public static readonly string ArchiveTakenOverFrom = PathOf(nameof(KvClusterStatus.Archive.TakenOverFrom));
    public static readonly string ArchiveTimeline = PathOf(nameof(KvClusterStatus.Archive.Timeline));
    public static readonly string ArchiveUntilRevision = PathOf(nameof(KvClusterStatus.Archive.UntilRevision));
    public static readonly string AuthEnabled = PathOf(nameof(KvClusterStatus.Auth.Enabled));
    public static readonly string AuthManaged = PathOf(nameof(KvClusterStatus.Auth.Managed));
    public static readonly string AuthMessage = PathOf(nameof(KvClusterStatus.Auth.Message));
    public static readonly string AuthorityRotation = PathOf(nameof(KvClusterStatus.AuthorityRotation));
    public static readonly string AuthorityRotationOverride =
        PathOf(nameof(KvClusterStatus.AuthorityRotationOverride));
    public static readonly string CertificatesExpireAt = PathOf(nameof(KvClusterStatus.CertificatesExpireAt));
    public static readonly string ClusterId = PathOf(nameof(KvClusterStatus.ClusterId));
    public static readonly string Conditions = PathOf(nameof(KvClusterStatus.Conditions));
    public static readonly string CopiedAt = PathOf(nameof(KvClusterStatus.CopiedAt));
    public static readonly string FailedRollout = PathOf(nameof(KvClusterStatus.FailedRollout));
    public static readonly string HibernationStep = PathOf(nameof(KvClusterStatus.Hibernation.Step));
    public static readonly string Image = PathOf(nameof(KvClusterStatus.Image));
    public static readonly string LastRecoveryNumber = PathOf(nameof(KvClusterStatus.LastRecovery.Number));
    public static readonly string Leader = PathOf(nameof(KvClusterStatus.Leader));
    public static readonly string Members = PathOf(nameof(KvClusterStatus.Members));
    public static readonly string Message = PathOf(nameof(KvClusterStatus.Message));
    public static readonly string ObservedAt = PathOf(nameof(KvClusterStatus.ObservedAt));
    public static readonly string ObservedGeneration = PathOf(nameof(KvClusterStatus.ObservedGeneration));
    public static readonly string OldVolumes = PathOf(nameof(KvClusterStatus.OldVolumes));
    public static readonly string Phase = PathOf(nameof(KvClusterStatus.Phase));
    public static readonly string Problems = PathOf(nameof(KvClusterStatus.Problems));
    public static readonly string ReadyReplicas = PathOf(nameof(KvClusterStatus.ReadyReplicas));
    public static readonly string Recovery = PathOf(nameof(KvClusterStatus.Recovery));
    public static readonly string Release = PathOf(nameof(KvClusterStatus.Release));
    public static readonly string RestoredFrom = PathOf(nameof(KvClusterStatus.RestoredFrom));
    public static readonly string RestoredFromIdentitySecret =
        PathOf(nameof(KvClusterStatus.RestoredFrom.IdentitySecret));
    public static readonly string SealCalledOff = PathOf(nameof(KvClusterStatus.Seal.CalledOff));
    public static readonly string SealId = PathOf(nameof(KvClusterStatus.Seal.Id));
    public static readonly string SealMessage = PathOf(nameof(KvClusterStatus.Seal.Message));
    public static readonly string SealStep = PathOf(nameof(KvClusterStatus.Seal.Step));
    public static readonly string SetAside = PathOf(nameof(KvClusterStatus.SetAside));
    public static readonly string SettingsLastValid = PathOf(nameof(KvClusterStatus.Settings.LastValid));
    public static readonly string SnapshotsNextRun = PathOf(nameof(KvClusterStatus.Snapshots.NextRun));
    public static readonly string SnapshotsOldKeys = PathOf(nameof(KvClusterStatus.Snapshots.OldKeys));
    public static readonly string Standby = PathOf(nameof(KvClusterStatus.Standby));
    public static readonly string StandbyAsOf = PathOf(nameof(KvClusterStatus.Standby.AsOf));
    public static readonly string StandbyRevision = PathOf(nameof(KvClusterStatus.Standby.Revision));
    public static readonly string StandbySourceId = PathOf(nameof(KvClusterStatus.Standby.SourceId));
    public static readonly string StandbyTimeline = PathOf(nameof(KvClusterStatus.Standby.Timeline));
    public static readonly string Security = PathOf(nameof(KvClusterStatus.Security));
    public static readonly string Tls = PathOf(nameof(KvClusterStatus.Tls));
    public static readonly string TlsClientMode = PathOf(nameof(KvClusterStatus.Tls.Client.Mode));
    public static readonly string TlsClients = PathOf(nameof(KvClusterStatus.Tls.Clients));
    public static readonly string TlsPeerMode = PathOf(nameof(KvClusterStatus.Tls.Peer.Mode));
    public static readonly string TlsSettingsClient = PathOf(nameof(KvClusterStatus.Tls.Settings.Client));
    public static readonly string Version = PathOf(nameof(KvClusterStatus.Version));
}

/// <summary>The paths of fields within an item of status.problems.</summary>
internal static class ProblemField
{
    public static readonly string Advice = PathOf(nameof(KvProblem.Advice));
    public static readonly string Message = PathOf(nameof(KvProblem.Message));
    public static readonly string Reason = PathOf(nameof(KvProblem.Reason));
    public static readonly string Urgency = PathOf(nameof(KvProblem.Urgency));
}

/// <summary>The paths of fields within an item of status.members.</summary>
internal static class MemberField
{
    public static readonly string Alarms = PathOf(nameof(KvMemberStatus.Alarms));
    public static readonly string CheckedAt = PathOf(nameof(KvMemberStatus.CheckedAt));
    public static readonly string DamagedFile = PathOf(nameof(KvMemberStatus.DamagedFile));
    public static readonly string DbSize = PathOf(nameof(KvMemberStatus.DbSize));
    public static readonly string Healthy = PathOf(nameof(KvMemberStatus.Healthy));
    public static readonly string Id = PathOf(nameof(KvMemberStatus.Id));
    public static readonly string Lag = PathOf(nameof(KvMemberStatus.Lag));
    public static readonly string Name = PathOf(nameof(KvMemberStatus.Name));
    public static readonly string Node = PathOf(nameof(KvMemberStatus.Node));
    public static readonly string Phase = PathOf(nameof(KvMemberStatus.Phase));
    public static readonly string RaftIndex = PathOf(nameof(KvMemberStatus.RaftIndex));
    public static readonly string RepairedAt = PathOf(nameof(KvMemberStatus.RepairedAt));
    public static readonly string Role = PathOf(nameof(KvMemberStatus.Role));
    public static readonly string SilentSince = PathOf(nameof(KvMemberStatus.SilentSince));
    public static readonly string Zone = PathOf(nameof(KvMemberStatus.Zone));
}

/// <summary>The paths of fields within an item of status.archive.earlierTimelines. status.archive has the same fields
/// for the current timeline.</summary>
internal static class TimelineField
{
    public static readonly string ClusterId = PathOf(nameof(KvTimelineStatus.ClusterId));
    public static readonly string From = PathOf(nameof(KvTimelineStatus.From));
    public static readonly string FromRevision = PathOf(nameof(KvTimelineStatus.FromRevision));
    public static readonly string Timeline = PathOf(nameof(KvTimelineStatus.Timeline));
    public static readonly string Until = PathOf(nameof(KvTimelineStatus.Until));
    public static readonly string UntilRevision = PathOf(nameof(KvTimelineStatus.UntilRevision));
}

/// <summary>The paths of fields within status.archive.takenOverFrom.</summary>
internal static class PredecessorField
{
    public static readonly string Archive = PathOf(nameof(KvPredecessorStatus.Archive));
    public static readonly string ClusterId = PathOf(nameof(KvPredecessorStatus.ClusterId));
    public static readonly string Revision = PathOf(nameof(KvPredecessorStatus.Revision));
}

/// <summary>The paths of fields within an item of status.oldVolumes.</summary>
internal static class OldVolumeField
{
    public static readonly string Name = PathOf(nameof(KvOldVolume.Name));
    public static readonly string Recovery = PathOf(nameof(KvOldVolume.Recovery));
    public static readonly string Size = PathOf(nameof(KvOldVolume.Size));
}

/// <summary>The paths of fields within an item of status.snapshots.oldKeys or status.archive.oldKeys.</summary>
internal static class OldKeyField
{
    public static readonly string Missing = PathOf(nameof(KvOldKeyStatus.Missing));
    public static readonly string Recipient = PathOf(nameof(KvOldKeyStatus.Recipient));
}

/// <summary>The paths of fields within status.settings.</summary>
internal static class SettingsField
{
    public static readonly string Templates = PathOf(nameof(KvSettingsStatus.Templates));
}

/// <summary>The paths of fields within an item of status.settings.templates.</summary>
internal static class TemplateField
{
    public static readonly string Spec = PathOf(nameof(KvPodTemplate.Spec));
}
