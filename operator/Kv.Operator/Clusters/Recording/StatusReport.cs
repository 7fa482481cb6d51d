using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds a cluster's new status from the old status, the planner's record, the observed state and the planned
/// step. The caller writes the new status only if it differs from the old one.</summary>
public static class StatusReport
{
    private const int OldVolumesMax = 32;

    /// <summary>Builds a KvCluster's new status from a copy of the old one, and from what this reconcile pass has seen
    /// and decided. The caller saves the result.</summary>
    /// <param name="record">The operator's decisions that must survive its restart, such as the list of
    /// members.</param>
    /// <param name="step">The action that this pass has chosen, with its reason.</param>
    public static KvClusterStatus Make(ClusterLayout layout, Observation observation, ClusterRecord record, Step step)
    {
        KvClusterStatus status = KubernetesJson.Clone(layout.Cluster.Status ?? new KvClusterStatus());
        var context = new PlanContext(step.Desired, observation.Observed with { Record = record });
        RecordConverter.Write(record, status);

        SetIdentity(status, layout, context);
        MemberStatusReport.Write(status, context, observation, step.IsLockedOut);
        VersionReport.Write(status, layout, context);
        SetStorage(status, layout, observation, context);
        SetCertificates(status, layout, observation, context);
        status.Security = SecurityOf(layout, context);
        status.Settings = SettingsOf(layout, context) ?? status.Settings;
        status.Adoption = AdoptionReport.Make(context, status.Adoption);

        status.Phase = PhaseOf(context, step);
        status.Message = step.Describe();
        status.Operation = OperationOf(step, status.Operation, context.Now);
        Assessment[] degrading = ClusterProblems.Of(context, step);
        Conditions.Write(layout, context, step, Exposure.Of(layout, observation), degrading, status);
        AccessConditions.Write(layout, observation, step, status);

        // StatusWriter completes these two fields from the rest of the status.
        status.RestorableUntil = observation.NewestSnapshot;
        status.Problems =
        [
            .. degrading.Concat(observation.OtherProblems)
                .Select(each => new KvProblem { Reason = each.Reason, Message = each.Message }),
        ];

        // A cluster that now begins to follow another site drops what the status says about its time as the serving
        // site.
        if (step.Action is ClusterAction.BecomeStandby)
            ForgetSource(status);
        return status;
    }

    /// <summary>Notes which KvCluster and which generation the status describes, and where the cluster's data came
    /// from.</summary>
    private static void SetIdentity(KvClusterStatus status, ClusterLayout layout, PlanContext context)
    {
        status.ObservedGeneration = layout.Cluster.Generation();
        status.ObservedUid = layout.Uid;
        status.ObservedAt ??= context.Now.UtcDateTime;
        status.Selector = string.Join(',', layout.Selector().Select(label => $"{label.Key}={label.Value}"));

        // A chosen copy is a copy of another cluster's volume from which this cluster starts.
        if (context.Observed.Volumes.Any(volume => volume.IsChosenCopy))
            status.CopiedAt ??= context.Now.UtcDateTime;
        if (context.HasFormed)
            status.RestoredFrom ??= layout.RestoredFrom;
    }

    /// <summary>Sets the status fields about the cluster's data: the default storage quota, the lead of its revision,
    /// and the old volumes that restores have taken out of use. A value that this pass cannot determine stays as it
    /// is.</summary>
    private static void SetStorage(
        KvClusterStatus status, ClusterLayout layout, Observation observation, PlanContext context)
    {
        if (context.Desired.Problem is null)
            status.DefaultQuota = DefaultQuota.Next(layout, observation.Observed);

        // A restore starts at a revision that is derived from the time. The lead says how far the cluster's revision is
        // ahead of that value, so that a later restore can start above every revision that clients have seen.
        if (context.Quorum.Holds)
            status.RevisionLead = RevisionLeadOf(context);
        KvOldVolume[] oldVolumes = OldVolumesOf(observation);
        status.OldVolumes = oldVolumes.Length > 0 ? oldVolumes : null;
    }

    /// <summary>Sets the status fields about TLS: when the first certificate expires, the step of a CA rotation, and
    /// the mode of each port. The first two stay as they are if this pass has not read the certificates.</summary>
    private static void SetCertificates(
        KvClusterStatus status, ClusterLayout layout, Observation observation, PlanContext context)
    {
        if (observation.CertificatesEndAt is { } expiry)
            status.CertificatesExpireAt = expiry.UtcDateTime;
        if (observation.AuthorityRotation is { } rotation)
        {
            status.AuthorityRotation = rotation.Length > 0 ? rotation : null;
            status.AuthorityRotationOverride = observation.AuthorityRotationOverride;
        }

        status.Tls = TlsReport.Make(layout, context, observation);
        bool isPlain = status.Tls is { Client.Mode: TlsModes.Plain, Peer.Mode: TlsModes.Plain };
        if (isPlain && observation.CertificatesEndAt is null)
            status.CertificatesExpireAt = null;
    }

    /// <summary>Builds status.security. If etcd members have joined over a plain peer port, the operator must not close
    /// that port by itself later, because it cannot change theirs.</summary>
    private static KvSecurityStatus SecurityOf(ClusterLayout layout, PlanContext context)
    {
        KvSecurityStatus security = SecuritySettings.Of(layout.Cluster);
        bool isPlainByOmission = layout.Cluster.Spec.Tls?.Peer is null && !layout.HasPeerTls;
        if (isPlainByOmission && context.Others.Any())
            security.Tls!.Peer = new PeerTlsSpec { Enabled = false };
        return security;
    }

    /// <summary>Clears the status fields that described a cluster as a source, when that cluster becomes a standby
    /// itself. The same write of the status drops the cluster's members. So neither the old seal nor the old source
    /// notice can stop the cluster that forms when this standby is promoted.</summary>
    private static void ForgetSource(KvClusterStatus status)
    {
        status.Standby = new KvStandbyStatus();
        status.Seal = status.Seal?.Id is { } id ? new KvSealStatus { CalledOff = [id] } : null;
        (status.Settings, status.Version, status.DataVersion) = (null, null, null);
        status.Auth?.Enabled = null;
        if (status.Archive is not null)
            status.Archive = new KvArchiveStatus(); // An empty entry makes ArchiveReconciler stop the archiver.
    }

    /// <summary>Builds status.settings, to which the operator can return if a later spec is invalid or fails. It keeps
    /// the last valid settings, and the settings behind each pod template in use. Returns null if no valid spec is
    /// known, or if the cluster has not formed. A standby with access to the host gets the last valid settings
    /// nonetheless, because they let it keep that access when another field changes.</summary>
    private static KvSettingsStatus? SettingsOf(ClusterLayout layout, PlanContext context)
    {
        bool hasTemplates = context.Observed.Templates.Count > 0;
        bool keepsHostAccess = context.Desired.Problem is null && !hasTemplates && layout.IsStandby &&
            HostAccess.Of(layout.Spec).Length > 0;
        return !hasTemplates && !keepsHostAccess ? null : new KvSettingsStatus
        {
            ObservedGeneration = layout.Cluster.Generation(),
            LastValid = MemberSettings.CheckedPartOf(layout.Spec),
            Refused = context.Desired.Refusal is null ? null : true,
            Templates = hasTemplates ? PodTemplates.Write(context) : null,
        };
    }

    /// <summary>Returns how far the cluster's revision is ahead of the time-based revision at which a restore would
    /// start now; null if it is not ahead.</summary>
    private static long? RevisionLeadOf(PlanContext context)
    {
        long lead = RevisionFloor.LeadOf(context.Members.Max(member => member.Answer?.Revision), context.Now);
        return lead > 0 ? lead : null;
    }

    /// <summary>Lists for the status the claims that restores have taken out of use, but have kept with their old data.
    /// Those of the latest restore come first.</summary>
    private static KvOldVolume[] OldVolumesOf(Observation observation)
    {
        bool hasFormed = observation.Observed.Record.ClusterId != 0;

        // A volume that was prepared for a pending restore is fenced too, but is not old. The same holds for the volume
        // of a standby.
        IEnumerable<ObservedVolume> fenced = observation.Observed.Volumes
            .Where(volume => volume is { IsOurs: true, IsTerminating: false, FencedBy: not null, PreparedFor: null })
            .Where(volume => hasFormed || !volume.IsStandby); // A standby's own volume is fenced, but in use.
        return
        [
            .. fenced.SelectMany(volume => ClaimsOf(volume, observation))
                .OrderByDescending(each => each.Recovery)
                .ThenBy(each => each.Name, StringComparer.Ordinal)
                .Take(OldVolumesMax),
        ];
    }

    /// <summary>Describes the claims of a member volume that a recovery has taken out of use: its data claim, and the
    /// claim for its write-ahead log if it has one.</summary>
    private static IEnumerable<KvOldVolume> ClaimsOf(ObservedVolume volume, Observation observation)
    {
        string[] names = [ClusterLayout.VolumeNameOf(volume.Member), ClusterLayout.LogVolumeNameOf(volume.Member)];
        foreach (V1PersistentVolumeClaim claim in observation.Volumes.Concat(observation.LogClaims))
        {
            if (!names.Contains(claim.Name()))
                continue;
            long size = ObservedStateReader.BytesOf(claim.Status.Capacity ?? claim.Spec.Resources?.Requests);
            yield return new KvOldVolume { Name = claim.Name(), Size = size, Recovery = volume.FencedBy };
        }
    }

    /// <summary>Returns status.phase, the single word that sums up the cluster's state for users. If several phases
    /// apply, the first one below wins. While the operator works on a change, the phase names that work.</summary>
    private static string PhaseOf(PlanContext context, Step step)
    {
        BlockReason? blockReason = (step.Action as ClusterAction.Blocked)?.BlockReason;
        if (context.Desired.IsDeleting)
            return "Deleting";
        if (context.Desired.IsPaused)
            return ClusterPhases.Paused;
        if (blockReason == BlockReason.InvalidSpec)
            return "Invalid";
        if (step.IsStandby)
            return nameof(ProgressReason.Standby);
        if (!context.HasFormed)
            return "Forming";
        if (blockReason != BlockReason.DataLost && HibernationPhaseOf(context) is { } hibernationPhase)
            return hibernationPhase;

        // A cluster that only denies the operator access (IsLockedOut) still serves its clients.
        if (!context.Quorum.Holds && !step.IsLockedOut)
            return "Unavailable";
        if (blockReason is not null)
            return "Blocked";
        return step.Action is ClusterAction.Nothing ? "Running" : step.Reason.ToString();
    }

    /// <summary>Returns the phase of a cluster whose members are down on purpose, because the cluster is stopping,
    /// hibernated or waking. Returns null for any other cluster.</summary>
    internal static string? HibernationPhaseOf(PlanContext context) => context.Observed.Record.Hibernation?.Step switch
    {
        HibernationStep.Stopping => nameof(ProgressReason.Hibernating),
        HibernationStep.Asleep => nameof(ProgressReason.Hibernated),
        HibernationStep.Waking => nameof(ProgressReason.Waking),
        _ => null,
    };

    /// <summary>Builds status.operation, which shows what the operator is working on and since when. The existing entry
    /// is kept while the same kind of work goes on. Returns null if the operator is idle or blocked.</summary>
    private static KvOperationStatus? OperationOf(Step step, KvOperationStatus? before, DateTimeOffset now)
    {
        if (step.Action is ClusterAction.Nothing or ClusterAction.Blocked)
            return null;
        string type = step.Reason.ToString();
        return before?.Type == type
            ? before
            : new KvOperationStatus { Type = type, Reason = step.Describe(), StartedAt = now.UtcDateTime };
    }
}
