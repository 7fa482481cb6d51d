using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts the spec to the planner's model. Repeats the schema's validation, because an older API server may
/// not enforce all of its rules.</summary>
public static class DesiredStateReader
{
    public static DesiredCluster Read(ClusterLayout layout, PlanTimeouts times)
    {
        KvClusterSpec spec = layout.Spec;
        string? problem = ProblemOf(layout);
        DefragmentationSpec defragmentation = spec.Defragmentation ?? new DefragmentationSpec();
        SchedulingSpec scheduling = spec.Scheduling ?? new SchedulingSpec();
        var desired = new DesiredCluster
        {
            Name = layout.Name,
            Replicas = spec.Replicas,
            Template = problem is null ? MemberPod.HashOf(layout) : "",
            VolumeBytes = problem is null ? layout.VolumeBytes : 0,
            QuotaBytes = problem is null ? layout.QuotaBytes : 0,
            IsPaused = spec.Paused == true,
            IsHibernated = spec.Hibernated == true,
            WhyNoLastSnapshot = WhyNoLastSnapshot(layout),
            Tls = TlsOf(layout),
            TlsOfTemplate = layout.TlsState,
            LeaderRequest = layout.Cluster.GetAnnotation(Names.MoveLeader)?.Trim(),
            IsDeleting = layout.Cluster.Metadata.DeletionTimestamp is not null,
            WhenScaled = RetentionOf(spec.Storage.Retention.WhenScaled),
            WhenDeleted = RetentionOf(spec.Storage.Retention.WhenDeleted),
            DefragmentFromBytes = problem is null && defragmentation.Enabled
                ? new ExactQuantity(defragmentation.Threshold).RoundUp()
                : 0,
            Request = RestoreReader.RequestOf(layout),
            Version = layout.Images.ExpectedVersion,
            VersionRefusal = layout.Images.Refusal,
            Upgrade = layout.Images.Upgrade,
            Adopts = layout.IsAdopting || layout.Cluster.Status?.Adoption?.AdoptedAt is not null,
            IsAdoptionFinal = spec.Bootstrap?.FromEtcd?.Finalize == true,
            Problem = problem,
            StorageClass = spec.Storage.StorageClassName,
            ResumeFrom = RecordConverter.ParseId(spec.Storage.ResumeFrom),
            IgnoresOldVolumes = spec.Storage.ResumeFrom == "None",
            TakesCopies = spec.Storage.ResumeFrom == StorageSpec.Copy,
            HasBootstrap = spec.Bootstrap is not null,
            SpreadsOverNodes = scheduling is { Affinity: null, NodeSpread: not SpreadRule.Off },
            SpreadsOverZones = scheduling is { Affinity: null, ZoneSpread: not SpreadRule.Off },
            NeedsOwnNodes = scheduling.NodeSpread == SpreadRule.Required,
            Times = times with
            {
                NodeTimeout = SecondsOf(spec.Repair?.NodeTimeoutSeconds) ?? times.NodeTimeout,
                MoveAfter = SecondsOf(spec.Repair?.MoveAfterSeconds) ?? times.MoveAfter,
            },
        };
        return AddSite(desired, layout);
    }

    /// <summary>Adds the cluster's part in a pair of sites.</summary>
    private static DesiredCluster AddSite(DesiredCluster desired, ClusterLayout layout)
    {
        KvClusterStatus status = layout.Cluster.Status ?? new KvClusterStatus();
        string? seal = status.Seal is { Step: SealStep.Sealing or SealStep.Sealed } ? status.Seal.Id : null;
        SeenSourceNotice? notice = status is { ClusterId: not null, Archive: { Replaced: true } archive }
            ? new(RecordConverter.ToTime(archive.ReplacedAt) ?? DateTimeOffset.UnixEpoch, archive.UntilRevision ?? 0)
            : null;

        // An ID is never used twice, and no manifest can stop a cluster that clients still rely on.
        bool namesItself = status.ClusterId is not null && status.ClusterId == layout.Spec.Standby?.SetAside;
        bool becomesStandby = namesItself && (notice is not null || desired.IsHibernated);

        // A person who lifts the seal wants the cluster to serve again.
        bool isStoppedByNotice = notice is not null && status.Archive?.ReplacedBy is not null && seal is not null;
        bool stopsItself = !desired.IsHibernated && (isStoppedByNotice || becomesStandby);
        return desired with
        {
            IsStandby = layout.IsStandby,
            SetAside = RecordConverter.ParseId(layout.Spec.Standby?.SetAside),
            Seal = seal,
            SourceNotice = notice,
            BecomesStandby = becomesStandby,
            StopsItself = stopsItself,
            IsHibernated = desired.IsHibernated || stopsItself,
            WhyNoLastSnapshot = stopsItself ? "a standby has replaced the cluster" : desired.WhyNoLastSnapshot,
        };
    }

    private static string? WhyNoLastSnapshot(ClusterLayout layout)
    {
        if (layout.HibernationDestination is null)
            return "neither spec.snapshots nor spec.upgrade.destination is set";
        return layout.Cluster.GetAnnotation(Names.HibernateWithoutSnapshot) == "true" ? "an annotation says so" : null;
    }

    private static DesiredTls[] TlsOf(ClusterLayout layout)
    {
        (TlsState client, TlsState peer) = TlsInForce.Wanted(layout.Spec);
        return
        [
            new(TlsPort.Client, client.Mode)
            {
                HasNewIssuer = TlsInForce.HasNewIssuer(layout.Cluster, TlsPort.Client),
                IsForced = layout.Cluster.GetAnnotation(Names.RefuseClients) == (client.UsesTls ? "plain" : "tls"),
                LeavesNoLogin =
                    !client.HasCertificates && !layout.IsAuthManaged && layout.Spec.Auth?.SecretName is null,
                LocksOutUsers = layout.Cluster.Status?.Auth?.Users > 0 &&
                    layout.Tls?.Client is { Issuer: CertificateIssuer.Operator } &&
                    layout.Spec.Tls?.Client is
                    { Issuer: not CertificateIssuer.Operator, RequireClientCertificate: true },
            },
            new(TlsPort.Peer, peer.Mode) { HasNewIssuer = TlsInForce.HasNewIssuer(layout.Cluster, TlsPort.Peer) },
        ];
    }

    private static TimeSpan? SecondsOf(int? seconds) => seconds is { } given ? TimeSpan.FromSeconds(given) : null;

    private static string? ProblemOf(ClusterLayout layout)
    {
        KvClusterSpec spec = layout.Spec;
        if (spec.Replicas is < 1 or > KvClusterSpec.ReplicasMax)
            return $"spec.replicas is {spec.Replicas}, but must be between 1 and 9.";
        if (spec is { Image: not null, Version: not null })
            return "spec.image and spec.version are both set. Set only one of them.";
        if (layout.Name.Length > 40)
            return "metadata.name must have at most 40 characters.";
        return ProblemOfQuantity("spec.storage.size", spec.Storage.Size)
            ?? ProblemOfQuantity("spec.storage.quota", spec.Storage.Quota)
            ?? ProblemOfQuantity("spec.defragmentation.threshold", spec.Defragmentation?.Threshold)
            ?? ProblemOfUnit(layout, "spec.storage.size", spec.Storage.Size)
            ?? ProblemOfUnit(layout, "spec.storage.quota", spec.Storage.Quota)
            ?? ProblemOfAffinity(layout)
            ?? ProblemOfSource(spec.Bootstrap?.FromEtcd)
            ?? ProblemOfTls(spec.Tls)
            ?? ProblemOfQuantity("spec.storage.log.size", spec.Storage.Log?.Size)
            ?? PodExtras.ProblemOf(layout)
            ?? RolloutWindows.ProblemOf(spec);
    }

    private static string? ProblemOfQuantity(string field, string? text)
    {
        if (text is null)
            return null;
        bool isAmount = ExactQuantity.TryParse(text, out decimal amount) && amount is >= 1 and <= long.MaxValue;
        return isAmount ? null : $"{field} is '{text}', but must be a size such as 10Gi.";
    }

    /// <summary>A large number is a deliberate byte count. A cluster that already has members is exempt, because
    /// earlier releases accepted it.</summary>
    private static string? ProblemOfUnit(ClusterLayout layout, string field, string? text)
    {
        const long ByteCountMin = 10_000_000;
        bool isMissing = text is not null && char.IsAsciiDigit(text[^1]) &&
            new ExactQuantity(text).ToDecimal() < ByteCountMin;
        return isMissing && layout.Cluster.Status is not { NextMember: > 0 }
            ? $"{field} is '{text}', which has no unit. Use a size such as {text}Gi."
            : null;
    }

    private static string? ProblemOfAffinity(ClusterLayout layout)
    {
        try
        {
            _ = Spread.Affinity(layout);
            return null;
        }
        catch (JsonException exception)
        {
            return $"spec.scheduling.affinity is not a valid affinity: {exception.Message}";
        }
    }

    private static string? ProblemOfSource(EtcdSource? source)
    {
        if (source is null)
            return null;
        if (source.Endpoints.Count == 0)
            return "spec.bootstrap.fromEtcd.endpoints is empty. Add at least one client URL.";
        string? wrong = source.Endpoints.FirstOrDefault(each =>
            !Uri.TryCreate(each, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https"));
        return wrong is null
            ? null
            : $"spec.bootstrap.fromEtcd.endpoints contains '{wrong}'. Use a URL such as http://10.0.0.7:2379.";
    }

    private static string? ProblemOfTls(TlsSpec? tls)
    {
        if (tls?.Client is { Issuer: CertificateIssuer.Secret, SecretName: null })
            return "spec.tls.client.secretName is required when the issuer is Secret.";
        if (tls?.Client is { Issuer: CertificateIssuer.CertManager, IssuerRef: null })
            return "spec.tls.client.issuerRef is required when the issuer is CertManager.";
        if (tls?.Peer is { Issuer: CertificateIssuer.CertManager, IssuerRef: null })
            return "spec.tls.peer.issuerRef is required when the issuer is CertManager.";
        return tls?.Peer is { Issuer: CertificateIssuer.Secret, SecretName: null }
            ? "spec.tls.peer.secretName is required when the issuer is Secret."
            : null;
    }

    private static VolumeRetentionPolicy RetentionOf(VolumeRetention retention) =>
        retention == VolumeRetention.Retain ? VolumeRetentionPolicy.Retain : VolumeRetentionPolicy.Delete;
}
