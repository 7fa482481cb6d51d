using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts a KvCluster's spec to the planner's model of the desired state.</summary>
public static class DesiredStateReader
{
    /// <summary>Converts a KvCluster's spec and annotations to the desired state with which the planner compares the
    /// running cluster. An invalid spec causes no exception, but is described in the result's Problem.</summary>
    /// <param name="times">The operator's default timeouts, some of which the spec can override.</param>
    public static DesiredCluster Read(ClusterLayout layout, PlanTimeouts times)
    {
        KvClusterSpec spec = layout.Spec;
        var desired = new DesiredCluster
        {
            Name = layout.Name,
            Namespace = layout.Namespace,
            Replicas = spec.Replicas,
            Problem = SpecValidation.FindProblem(layout),
            Template = "",
            IsPaused = spec.Paused == true,
            IsDeleting = layout.Cluster.Metadata.DeletionTimestamp is not null,
            IsHibernated = spec.Hibernated == true,
            WhyNoLastSnapshot = WhyNoLastSnapshot(layout),
            Tls = [ClientTlsOf(layout), PeerTlsOf(layout)],
            TlsOfTemplate = layout.TlsState,
            LeaderRequest = layout.Cluster.GetAnnotation(Names.MoveLeader)?.Trim(),
            Version = layout.Images.ExpectedVersion,
            VersionRefusal = layout.Images.Refusal,
            Upgrade = layout.Images.Upgrade,
            Times = TimesOf(spec, times),
        };

        // Template, the hash of a member's desired pod, stays empty unless the spec is valid.
        if (desired.Problem is null)
            desired = AddTemplateAndSizes(desired, layout);
        desired = AddVolumePolicies(desired, spec.Storage);
        desired = AddBootstrap(desired, layout);
        desired = AddSpread(desired, spec.Scheduling ?? new SchedulingSpec());
        return AddSite(desired, layout);
    }

    /// <summary>Adds the values that can be computed only from a valid spec. For an invalid spec they stay empty or
    /// zero.</summary>
    private static DesiredCluster AddTemplateAndSizes(DesiredCluster desired, ClusterLayout layout)
    {
        DefragmentationSpec defragmentation = layout.Spec.Defragmentation ?? new DefragmentationSpec();
        return desired with
        {
            Template = MemberPod.HashOf(layout),
            VolumeBytes = layout.VolumeBytes,
            QuotaBytes = layout.QuotaBytes,
            DefragmentFromBytes = defragmentation.Enabled ? new ExactQuantity(defragmentation.Threshold).RoundUp() : 0,
        };
    }

    /// <summary>Adds what spec.storage says about the members' volumes: their storage class, whether they are kept
    /// after a scale-down or a deletion, and from which existing volumes a new cluster may start.</summary>
    private static DesiredCluster AddVolumePolicies(DesiredCluster desired, StorageSpec storage) => desired with
    {
        StorageClass = storage.StorageClassName,
        WhenScaled = RetentionOf(storage.Retention.WhenScaled),
        WhenDeleted = RetentionOf(storage.Retention.WhenDeleted),
        ResumeFrom = RecordConverter.ParseId(storage.ResumeFrom),
        IgnoresOldVolumes = storage.ResumeFrom == "None",
        TakesCopies = storage.ResumeFrom == StorageSpec.Copy,
    };

    /// <summary>Adds whether the cluster starts from existing data. That includes whether it takes over (adopts) a
    /// running etcd cluster or has done so, and whether the user allows the removal of etcd's original
    /// members.</summary>
    private static DesiredCluster AddBootstrap(DesiredCluster desired, ClusterLayout layout) => desired with
    {
        HasBootstrap = layout.Spec.Bootstrap is not null,
        Adopts = layout.IsAdopting || layout.Cluster.Status?.Adoption?.AdoptedAt is not null,
        IsAdoptionFinal = layout.Spec.Bootstrap?.FromEtcd?.Finalize == true,
    };

    /// <summary>Adds whether the operator spreads the members over Kubernetes nodes and zones. It does not if the user
    /// has given an affinity.</summary>
    private static DesiredCluster AddSpread(DesiredCluster desired, SchedulingSpec scheduling) => desired with
    {
        SpreadsOverNodes = scheduling is { Affinity: null, NodeSpread: not SpreadRule.Off },
        SpreadsOverZones = scheduling is { Affinity: null, ZoneSpread: not SpreadRule.Off },
        NeedsOwnNodes = scheduling.NodeSpread == SpreadRule.Required,
    };

    /// <summary>Returns the planner's timeouts: the operator's defaults, with the values that spec.repair
    /// overrides.</summary>
    private static PlanTimeouts TimesOf(KvClusterSpec spec, PlanTimeouts defaults) => defaults with
    {
        NodeTimeout = SecondsOf(spec.Repair?.NodeTimeoutSeconds) ?? defaults.NodeTimeout,
        MoveAfter = SecondsOf(spec.Repair?.MoveAfterSeconds) ?? defaults.MoveAfter,
    };

    /// <summary>Returns the source notice that the archiver has found in this cluster's archive. Returns null if the
    /// archiver has seen no such notice, or if the cluster has no ID.</summary>
    private static SeenSourceNotice? SourceNoticeOf(KvClusterStatus status)
    {
        if (status is not { ClusterId: not null, Archive: { Replaced: true } archive })
            return null;
        return new SeenSourceNotice(ObservedStateReader.TimeOf(archive.ReplacedAt), archive.UntilRevision ?? 0);
    }

    /// <summary>Adds the cluster's role in a pair of sites: whether it is a standby, is sealed so that its own standby
    /// can take over, or has been replaced by that standby.</summary>
    private static DesiredCluster AddSite(DesiredCluster desired, ClusterLayout layout)
    {
        KvClusterStatus status = layout.Cluster.Status ?? new KvClusterStatus();
        string? seal = status.Seal is { Step: SealStep.Sealing or SealStep.Sealed } ? status.Seal.Id : null;
        SeenSourceNotice? notice = SourceNoticeOf(status);

        // A cluster with data becomes a standby only if spec.standby.setAside names its own ID, and if it has been
        // replaced or is hibernated. An ID is never used twice, so an old manifest cannot stop a cluster that clients
        // still rely on.
        bool namesItself = status.ClusterId is not null && status.ClusterId == layout.Spec.Standby?.SetAside;
        bool becomesStandby = namesItself && (notice is not null || desired.IsHibernated);

        // The notice that a standby has taken over stops this cluster only while its writes are banned by a seal,
        // because a person who lifts the seal wants the cluster to serve again.
        bool knowsSuccessor = notice is not null && status.Archive?.ReplacedBy is not null;
        bool isStoppedByNotice = knowsSuccessor && seal is not null;
        bool stopsItself = !desired.IsHibernated && (isStoppedByNotice || becomesStandby);

        // A mark that stops the cluster leads to a seal, which the members must know of when they start.
        bool hasArchive = layout.ArchiveDestination is not null;
        bool knowsMark = status.Archive?.Replaced == false || seal is not null || status.Seal?.Step == SealStep.Lifting;
        return desired with
        {
            AwaitsMark = hasArchive && !knowsMark,
            AwaitsFirstBase = hasArchive && status.Archive?.Timeline is null,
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

    /// <summary>Returns why the cluster takes no snapshot before it hibernates; null if it takes one.</summary>
    private static string? WhyNoLastSnapshot(ClusterLayout layout)
    {
        if (layout.HibernationDestination is null)
            return "neither spec.snapshots nor spec.upgrade.destination is set";
        return layout.Cluster.GetAnnotation(Names.HibernateWithoutSnapshot) == "true"
            ? $"the KvCluster has the annotation {Names.HibernateWithoutSnapshot}"
            : null;
    }

    /// <summary>Describes the TLS mode that the spec wants on the client port, with the facts that the planner needs to
    /// change that mode without locking out the clients or the operator.</summary>
    private static DesiredTls ClientTlsOf(ClusterLayout layout)
    {
        (TlsState wanted, _) = TlsInForce.Wanted(layout.Cluster);
        bool hasPassword = layout.IsAuthManaged || layout.Spec.Auth?.SecretName is not null;

        // IsForced means that an annotation allows the change although clients still connect in the old way.
        // LeavesNoLogin means that the operator would have neither a certificate nor a password after the change.
        return new DesiredTls(TlsPort.Client, wanted.Mode)
        {
            HasNewIssuer = TlsInForce.HasNewIssuer(layout.Cluster, TlsPort.Client),
            IsForced = layout.Cluster.GetAnnotation(Names.RefuseClients) == (wanted.UsesTls ? "plain" : "tls"),
            LeavesNoLogin = !wanted.HasCertificates && !hasPassword,
            LocksOutUsers = WouldLockOutUsers(layout),
        };
    }

    /// <summary>Describes the TLS mode that the spec wants on the peer port, and whether the spec names another
    /// certificate issuer for that port than the one in use.</summary>
    private static DesiredTls PeerTlsOf(ClusterLayout layout)
    {
        (_, TlsState wanted) = TlsInForce.Wanted(layout.Cluster);
        return new DesiredTls(TlsPort.Peer, wanted.Mode)
        {
            HasNewIssuer = TlsInForce.HasNewIssuer(layout.Cluster, TlsPort.Peer),
        };
    }

    /// <summary>Whether the spec would lock the cluster's KvUsers out: they have certificates from the operator's CA,
    /// but the spec asks to require client certificates from another issuer.</summary>
    private static bool WouldLockOutUsers(ClusterLayout layout)
    {
        bool hasUsers = layout.Cluster.Status?.Auth?.Users > 0;
        bool isIssuedByOperator = layout.Tls?.Client is { Issuer: CertificateIssuer.Operator };
        bool willRequireOtherIssuer =
            layout.Spec.Tls?.Client is { Issuer: not CertificateIssuer.Operator, RequireClientCertificate: true };
        return hasUsers && isIssuedByOperator && willRequireOtherIssuer;
    }

    private static TimeSpan? SecondsOf(int? seconds) => seconds is { } given ? TimeSpan.FromSeconds(given) : null;

    private static VolumeRetentionPolicy RetentionOf(VolumeRetention retention) =>
        retention == VolumeRetention.Retain ? VolumeRetentionPolicy.Retain : VolumeRetentionPolicy.Delete;
}
