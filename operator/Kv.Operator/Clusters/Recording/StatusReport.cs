using System.Numerics;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds a cluster's new status from the old status, the planner's record, the observed state and the current
/// action. An unchanged status is not written.</summary>
public static class StatusReport
{
    private const int OldVolumesMax = 32;

    public static KvClusterStatus Make(ClusterLayout layout, Observation observation, ClusterRecord record, Step step)
    {
        KvClusterStatus status = KubernetesJson.Clone(layout.Cluster.Status ?? new KvClusterStatus());
        var context = new PlanContext(step.Desired, observation.Observed with { Record = record });
        RecordConverter.Write(record, status);
        foreach (KvMemberStatus line in status.Members!)
        {
            if (step.IsLockedOut)
                line.Healthy = AccessReport.IsReady(context.Members.First(member => member.Name == line.Name));
            else
                Describe(line, context, observation);
        }

        status.Settings = SettingsOf(layout, context) ?? status.Settings;
        status.ObservedGeneration = layout.Cluster.Generation();
        status.ObservedUid = layout.Uid;
        status.ObservedAt ??= observation.Observed.Now.UtcDateTime;
        if (observation.Observed.Volumes.Any(volume => volume.IsChosenCopy))
            status.CopiedAt ??= observation.Observed.Now.UtcDateTime;
        status.RestoredFrom ??= context.HasFormed ? layout.RestoredFrom : null;
        status.Replicas = context.StayingCount;
        status.ReadyReplicas = context.Members.Count(
            member => (member.IsHealthy || step.IsLockedOut) && member.Pod?.ReadySince is not null);
        status.Selector = string.Join(',', layout.Selector().Select(label => $"{label.Key}={label.Value}"));
        status.Image = layout.IsStandby ? layout.Images.ForMembers : layout.Images.Settle(context);
        status.Version = OldestOf(status.Members.Select(line => line.Version)) ?? status.Version;
        status.Release = ReleaseOf(status.Members);
        status.DataVersion =
            OldestOf(context.Members.Select(member => member.Answer?.DataVersion)) ?? status.DataVersion;
        status.Upgrade = ReleaseUpgradeOf(layout, status.Image) ?? UpgradeOf(layout, context, status.Version);
        status.DefaultQuota = step.Desired.Problem is null
            ? QuotaOf(layout, observation, status.DefaultQuota)
            : status.DefaultQuota;
        status.CertificatesExpireAt = observation.CertificatesEndAt?.UtcDateTime ?? status.CertificatesExpireAt;
        if (observation.AuthorityRotation is { } rotation)
            status.AuthorityRotation = rotation.Length > 0 ? rotation : null;
        status.OldVolumes = OldVolumesOf(observation) is [_, ..] old ? old : null;
        status.Tls = TlsReport.Make(layout, context, observation.Pods);
        status.Adoption = AdoptionReport.Make(context, status.Adoption);
        status.Leader = context.Members.FirstOrDefault(member => member.IsLeader)?.Name;
        status.RevisionLead = context.Quorum.Holds ? RevisionLeadOf(context) : status.RevisionLead;
        status.Phase = PhaseOf(context, step);
        status.Message = step.Message;
        status.Operation = OperationOf(step, status.Operation, observation.Observed.Now);
        Conditions.Write(layout, context, step, Exposure.Of(layout, observation), status);
        AccessConditions.Write(layout, observation, step, status);
        if (step.Action is ClusterAction.BecomeStandby)
            ForgetSource(status);
        return status;
    }

    /// <summary>Whether the next status has a larger default quota than the one that the plan was made with.</summary>
    public static bool RaisesQuota(ClusterLayout layout, Observation observation) =>
        QuotaOf(layout, observation, layout.Cluster.Status?.DefaultQuota) > layout.QuotaBytes;

    /// <summary>Drops what was true of the source. The write that gives up its members does this, so that neither its
    /// seal nor its mark can stop the cluster that a later promotion forms.</summary>
    private static void ForgetSource(KvClusterStatus status)
    {
        status.Standby = new KvStandbyStatus();
        status.Seal = status.Seal?.Id is { } id ? new KvSealStatus { CalledOff = [id] } : null;
        (status.Settings, status.Version, status.DataVersion) = (null, null, null);
        status.Auth?.Enabled = null;
        if (status.Archive is not null)
            status.Archive = new KvArchiveStatus(); // Its reconciler must still stop the archiver.
    }

    /// <summary>Null if the cluster has not formed, or if no valid spec is known.</summary>
    private static KvSettingsStatus? SettingsOf(ClusterLayout layout, PlanContext context) =>
        context.Observed.Templates.Count == 0 ? null : new KvSettingsStatus
        {
            ObservedGeneration = layout.Cluster.Generation(),
            LastValid = MemberSettings.CheckedPartOf(layout.Spec),
            Refused = context.Desired.Refusal is null ? null : true,
            Templates = PodTemplates.Write(context),
        };

    private static long? RevisionLeadOf(PlanContext context)
    {
        long lead = RevisionFloor.LeadOf(context.Members.Max(member => member.Answer?.Revision), context.Now);
        return lead > 0 ? lead : null;
    }

    private static KvOldVolume[] OldVolumesOf(Observation observation) =>
    [
        .. (from volume in observation.Observed.Volumes
            where volume is { IsOurs: true, IsTerminating: false, FencedBy: not null, PreparedFor: null }
            where !volume.IsStandby || observation.Observed.Record.ClusterId != 0
            from claim in observation.Volumes.Concat(observation.LogClaims)
            where claim.Name() == ClusterLayout.VolumeNameOf(volume.Member) ||
                claim.Name() == ClusterLayout.LogVolumeNameOf(volume.Member)
            let size = ObservedStateReader.BytesOf(claim.Status.Capacity ?? claim.Spec.Resources?.Requests)
            select new KvOldVolume { Name = claim.Name(), Size = size, Recovery = volume.FencedBy })
            .OrderByDescending(each => each.Recovery).ThenBy(each => each.Name, StringComparer.Ordinal)
            .Take(OldVolumesMax),
    ];

    private static void Describe(KvMemberStatus line, PlanContext context, Observation observation)
    {
        MemberContext member = context.Members.First(member => member.Name == line.Name);
        V1Pod? pod = observation.Pods.FirstOrDefault(pod => pod.Name() == line.Name);
        line.Id = member.Entry is { } entry ? RecordConverter.FormatId(entry.Id) : line.Id;
        line.Healthy = member.IsHealthy;
        line.Role = member switch
        {
            { IsLeader: true } => "Leader",
            { IsVoter: true } => "Voter",
            { IsLearner: true } => "Learner",
            _ => "None",
        };
        string[] alarms = [.. AlarmsOf(member, observation)];
        line.Alarms = alarms.Length > 0 ? alarms : null;
        line.Node = pod?.Spec.NodeName;
        line.Zone = member.Pod is { Zone.Length: > 0 } placed ? placed.Zone : null;
        long lag = member.Answer is null ? 0 : (long)context.LagOf(member.Answer);
        line.Lag = lag > (long)PlanContext.LagMax ? (long)BitOperations.RoundUpToPowerOf2((ulong)lag) : null;
        line.RaftIndex = context.Quorum.Holds ? null : (long?)member.Answer?.RaftIndex;
        if (member.Answer is not { } answer)
            return;
        line.Version = answer.Version;
        line.Release = answer.Release.Length > 0 ? answer.Release : null;
        line.DbSize = Roughly(line.DbSize, answer.StoreBytes);
        line.DbSizeInUse = Roughly(line.DbSizeInUse, answer.StoreInUseBytes);
        line.RepairedAt = answer.RepairedAt?.UtcDateTime ?? line.RepairedAt;
        line.DamagedFile = answer.DamagedFile;

        // A small database is checked every few minutes, which must not rewrite the status each time.
        if (answer.CheckedAt?.UtcDateTime is { } time && !((time - line.CheckedAt)?.Duration() < TimeSpan.FromHours(1)))
            line.CheckedAt = time;
    }

    private static IEnumerable<string> AlarmsOf(MemberContext member, Observation observation) =>
        observation.Observed.Alarms.Where(alarm => alarm.MemberId == member.Entry?.Id)
            .Select(alarm => alarm.Kind.ToString()).Distinct().Order(StringComparer.Ordinal);

    /// <summary>Ignores small changes, so that client writes do not cause constant status updates.</summary>
    private static long Roughly(long? before, long now) =>
        before is { } old && Math.Abs(now - old) <= Math.Max(old / 10, 64 * 1024) ? old : now;

    /// <summary>The lowest version, including members that are not responding. Upgrade checks start from it.</summary>
    private static string? OldestOf(IEnumerable<string?> versions) =>
        versions.Where(version => !string.IsNullOrEmpty(version))
            .MinBy(version => Version.TryParse(version!.Split('-')[0], out Version? parsed) ? parsed : new Version());

    /// <summary>The lowest release; null if a member has responded without one.</summary>
    private static string? ReleaseOf(IList<KvMemberStatus> members) =>
        members.Any(line => line is { Version.Length: > 0, Release: null })
            ? null
            : OldestOf(members.Select(line => line.Release));

    /// <summary>Two releases can report the same etcd version, so an upgrade to or from a release is named by its image
    /// tags.</summary>
    private static KvUpgradeStatus? ReleaseUpgradeOf(ClusterLayout layout, string? settledImage) =>
        layout.Images.Upgrade is { } upgrade && upgrade.From == settledImage &&
        (Releases.OfImage(upgrade.From) ?? Releases.OfImage(layout.Images.Named ?? "")) is not null
            ? new KvUpgradeStatus { From = VersionSteps.NameOf(upgrade.From), To = upgrade.To }
            : null;

    private static KvUpgradeStatus? UpgradeOf(ClusterLayout layout, PlanContext context, string? from)
    {
        if (layout.Images.AwaitsSnapshot)
            return new KvUpgradeStatus { From = from, To = layout.Images.Upgrade!.To };
        bool isUnderWay = context.Desired.Version is { } to && !Releases.IsRelease(to) &&
            VersionSteps.Parse(from) is { } oldest && oldest != to &&
            context.Members.Any(member => member.IsOutdated || member.Answer is null);
        return isUnderWay ? new KvUpgradeStatus { From = from, To = context.Desired.Version!.ToString() } : null;
    }

    private static long? QuotaOf(ClusterLayout layout, Observation observation, long? before)
    {
        if (layout.Spec.Storage.Quota is not null)
            return null;
        ObservedVolume[] volumes =
        [
            .. observation.Observed.Volumes
                .Where(volume => volume.IsOurs && (!volume.IsRetained || (volume.IsStandby && layout.IsStandby))),
        ];
        bool haveGrown = volumes.All(volume => volume.CapacityBytes >= layout.VolumeBytes);
        return before is null || (haveGrown && volumes.Length > 0)
            ? Math.Max(before ?? 0, layout.DefaultQuotaBytes) // volumes do not shrink
            : before;
    }

    private static string PhaseOf(PlanContext context, Step step) => (step.Action, context) switch
    {
        _ when context.Desired.IsDeleting => "Deleting",
        _ when context.Desired.IsPaused => "Paused",
        (ClusterAction.Blocked { BlockReason: BlockReason.InvalidSpec }, _) => "Invalid",
        _ when step.IsStandby => nameof(ProgressReason.Standby),
        (_, { HasFormed: false }) => "Forming",
        (not ClusterAction.Blocked { BlockReason: BlockReason.DataLost }, _) when SleepOf(context) is { } sleep =>
            sleep,
        (_, { Quorum.Holds: false }) when !step.IsLockedOut => "Unavailable",
        (ClusterAction.Blocked, _) => "Blocked",
        (ClusterAction.Nothing, _) => "Running",
        _ => step.Reason.ToString(),
    };

    /// <summary>The phase of a cluster whose members are down on purpose; otherwise null.</summary>
    internal static string? SleepOf(PlanContext context) => context.Observed.Record.Hibernation?.Step switch
    {
        HibernationStep.Stopping => nameof(ProgressReason.Hibernating),
        HibernationStep.Asleep => nameof(ProgressReason.Hibernated),
        HibernationStep.Waking => nameof(ProgressReason.Waking),
        _ => null,
    };

    private static KvOperationStatus? OperationOf(Step step, KvOperationStatus? before, DateTimeOffset now)
    {
        if (step.Action is ClusterAction.Nothing or ClusterAction.Blocked)
            return null;
        string type = step.Reason.ToString();
        return before?.Type == type
            ? before
            : new KvOperationStatus { Type = type, Reason = step.Message, StartedAt = now.UtcDateTime };
    }
}

/// <summary>The result of one planning run: the desired state, and the matching rule's reason and action.</summary>
public sealed record Step(DesiredCluster Desired, ProgressReason Reason, ClusterAction Action)
{
    /// <summary>A problem that blocks something other than this action, if any.</summary>
    public ClusterAction.Blocked? Beside { get; init; }

    /// <summary>Whether the cluster itself needs nothing, so that any known problem is reported instead.</summary>
    public bool IsLastResort { get; init; }

    /// <summary>Why an adoption is stalled; see <see cref="AdoptionProgress"/>.</summary>
    public string? AdoptionDelay { get; init; }

    /// <summary>See <see cref="AccessReport.IsLockedOut"/>.</summary>
    public bool IsLockedOut { get; init; }

    /// <summary>Whether the API server refuses the cluster's deletion; null if the spec does not ask for that.
    /// </summary>
    public bool? IsProtected { get; init; }

    public bool IsStandby => this is { Reason: ProgressReason.Standby, Action: ClusterAction.Nothing };

    public string Message => EventText.Of(Action);
}
