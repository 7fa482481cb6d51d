using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of fields within a whole KvCluster.</summary>
internal static class ClusterField
{
    public static readonly string Hibernated = PathOf(nameof(V1KvCluster.Spec.Hibernated));
    public static readonly string Members = PathOf(nameof(V1KvCluster.Status.Members));
    public static readonly string ObservedGeneration = PathOf(nameof(V1KvCluster.Status.ObservedGeneration));
    public static readonly string Paused = PathOf(nameof(V1KvCluster.Spec.Paused));
    public static readonly string PodMetadataAnnotations = PathOf(nameof(V1KvCluster.Spec.PodMetadata.Annotations));
    public static readonly string StandbySetAside = PathOf(nameof(V1KvCluster.Spec.Standby.SetAside));
    public static readonly string StandbyTimeline = PathOf(nameof(V1KvCluster.Spec.Standby.Timeline));
}

/// <summary>The paths of fields within a KvCluster's spec.</summary>
internal static class SpecField
{
    public static readonly string Archive = PathOf(nameof(KvClusterSpec.Archive));
    public static readonly string ArchiveDestination = PathOf(nameof(KvClusterSpec.Archive.Destination));
    public static readonly string ArchiveIdentitySecret = PathOf(nameof(KvClusterSpec.Archive.IdentitySecret));
    public static readonly string ArchiveResources = PathOf(nameof(KvClusterSpec.Archive.Resources));
    public static readonly string ArchiveServiceAccountName = PathOf(nameof(KvClusterSpec.Archive.ServiceAccountName));
    public static readonly string Auth = PathOf(nameof(KvClusterSpec.Auth));
    public static readonly string AuthEnabled = PathOf(nameof(KvClusterSpec.Auth.Enabled));
    public static readonly string AuthSecretName = PathOf(nameof(KvClusterSpec.Auth.SecretName));
    public static readonly string Bootstrap = PathOf(nameof(KvClusterSpec.Bootstrap));
    public static readonly string BootstrapFromEtcd = PathOf(nameof(KvClusterSpec.Bootstrap.FromEtcd));
    public static readonly string BootstrapFromSnapshot = PathOf(nameof(KvClusterSpec.Bootstrap.FromSnapshot));
    public static readonly string BootstrapFromSnapshotIdentitySecret =
        PathOf(nameof(KvClusterSpec.Bootstrap.FromSnapshot.IdentitySecret));
    public static readonly string ClientService = PathOf(nameof(KvClusterSpec.ClientService));
    public static readonly string ClientServiceAliases = PathOf(nameof(KvClusterSpec.ClientService.Aliases));
    public static readonly string ClientServiceAnnotations = PathOf(nameof(KvClusterSpec.ClientService.Annotations));
    public static readonly string CompactionKeepMinutes = PathOf(nameof(KvClusterSpec.Compaction.KeepMinutes));
    public static readonly string CompactionKeepRevisions = PathOf(nameof(KvClusterSpec.Compaction.KeepRevisions));
    public static readonly string DeletionProtection = PathOf(nameof(KvClusterSpec.DeletionProtection));
    public static readonly string Hibernated = PathOf(nameof(KvClusterSpec.Hibernated));
    public static readonly string ImagePullSecrets = PathOf(nameof(KvClusterSpec.ImagePullSecrets));
    public static readonly string NetworkPolicyEnabled = PathOf(nameof(KvClusterSpec.NetworkPolicy.Enabled));
    public static readonly string Paused = PathOf(nameof(KvClusterSpec.Paused));
    public static readonly string PodMetadataAnnotations = PathOf(nameof(KvClusterSpec.PodMetadata.Annotations));
    public static readonly string PreferredLeaderZones = PathOf(nameof(KvClusterSpec.PreferredLeaderZones));
    public static readonly string Replicas = PathOf(nameof(KvClusterSpec.Replicas));
    public static readonly string ResourcesLimits = PathOf(nameof(KvClusterSpec.Resources.Limits));
    public static readonly string ResourcesRequests = PathOf(nameof(KvClusterSpec.Resources.Requests));
    public static readonly string SchedulingAffinity = PathOf(nameof(KvClusterSpec.Scheduling.Affinity));
    public static readonly string SchedulingNodeSelector = PathOf(nameof(KvClusterSpec.Scheduling.NodeSelector));
    public static readonly string SchedulingNodeSpread = PathOf(nameof(KvClusterSpec.Scheduling.NodeSpread));
    public static readonly string SchedulingServiceAccountName =
        PathOf(nameof(KvClusterSpec.Scheduling.ServiceAccountName));
    public static readonly string Snapshots = PathOf(nameof(KvClusterSpec.Snapshots));
    public static readonly string SnapshotsCopyTo = PathOf(nameof(KvClusterSpec.Snapshots.CopyTo));
    public static readonly string SnapshotsDestination = PathOf(nameof(KvClusterSpec.Snapshots.Destination));
    public static readonly string SnapshotsImportExisting = PathOf(nameof(KvClusterSpec.Snapshots.ImportExisting));
    public static readonly string SnapshotsServiceAccountName =
        PathOf(nameof(KvClusterSpec.Snapshots.ServiceAccountName));
    public static readonly string SnapshotsSuspend = PathOf(nameof(KvClusterSpec.Snapshots.Suspend));
    public static readonly string Standby = PathOf(nameof(KvClusterSpec.Standby));
    public static readonly string StandbyDestination = PathOf(nameof(KvClusterSpec.Standby.Destination));
    public static readonly string StandbyIdentitySecret = PathOf(nameof(KvClusterSpec.Standby.IdentitySecret));
    public static readonly string StandbyLeaseWaitSeconds = PathOf(nameof(KvClusterSpec.Standby.LeaseWaitSeconds));
    public static readonly string StandbyServiceAccountName = PathOf(nameof(KvClusterSpec.Standby.ServiceAccountName));
    public static readonly string StandbySetAside = PathOf(nameof(KvClusterSpec.Standby.SetAside));
    public static readonly string StorageLogStorageClassName =
        PathOf(nameof(KvClusterSpec.Storage.Log.StorageClassName));
    public static readonly string StorageResumeFrom = PathOf(nameof(KvClusterSpec.Storage.ResumeFrom));
    public static readonly string StorageStorageClassName = PathOf(nameof(KvClusterSpec.Storage.StorageClassName));
    public static readonly string TlsClient = PathOf(nameof(KvClusterSpec.Tls.Client));
    public static readonly string TlsClientAllowPlainText = PathOf(nameof(KvClusterSpec.Tls.Client.AllowPlainText));
    public static readonly string TlsClientRequireClientCertificate =
        PathOf(nameof(KvClusterSpec.Tls.Client.RequireClientCertificate));
    public static readonly string TlsPeer = PathOf(nameof(KvClusterSpec.Tls.Peer));
    public static readonly string TlsProtection = PathOf(nameof(KvClusterSpec.TlsProtection));
    public static readonly string Upgrade = PathOf(nameof(KvClusterSpec.Upgrade));
    public static readonly string UpgradeDestination = PathOf(nameof(KvClusterSpec.Upgrade.Destination));
}

/// <summary>The paths of fields within spec.storage.</summary>
internal static class StorageField
{
    public static readonly string StorageClassName = PathOf(nameof(StorageSpec.StorageClassName));
}

/// <summary>The paths of fields within spec.tls.client.</summary>
internal static class ClientTlsField
{
    public static readonly string Enabled = PathOf(nameof(ClientTlsSpec.Enabled));
    public static readonly string Issuer = PathOf(nameof(ClientTlsSpec.Issuer));
    public static readonly string IssuerRef = PathOf(nameof(ClientTlsSpec.IssuerRef));
    public static readonly string OperatorUser = PathOf(nameof(ClientTlsSpec.OperatorUser));
    public static readonly string SecretName = PathOf(nameof(ClientTlsSpec.SecretName));
    public static readonly string SnapshotUser = PathOf(nameof(ClientTlsSpec.SnapshotUser));
    public static readonly string Users = PathOf(nameof(ClientTlsSpec.Users));
}

/// <summary>The paths of fields within spec.auth.</summary>
internal static class AuthField
{
    public static readonly string PasswordKey = PathOf(nameof(AuthSpec.PasswordKey));
    public static readonly string SecretName = PathOf(nameof(AuthSpec.SecretName));
    public static readonly string SnapshotSecretName = PathOf(nameof(AuthSpec.SnapshotSecretName));
    public static readonly string Username = PathOf(nameof(AuthSpec.Username));
    public static readonly string UsernameKey = PathOf(nameof(AuthSpec.UsernameKey));
}

/// <summary>The paths of fields within spec.standby.</summary>
internal static class StandbyField
{
    public static readonly string Cluster = PathOf(nameof(StandbySpec.Cluster));
    public static readonly string Destination = PathOf(nameof(StandbySpec.Destination));
    public static readonly string IdentitySecret = PathOf(nameof(StandbySpec.IdentitySecret));
    public static readonly string LeaseWaitSeconds = PathOf(nameof(StandbySpec.LeaseWaitSeconds));
    public static readonly string Namespace = PathOf(nameof(StandbySpec.Namespace));
    public static readonly string ServiceAccountName = PathOf(nameof(StandbySpec.ServiceAccountName));
    public static readonly string SetAside = PathOf(nameof(StandbySpec.SetAside));
    public static readonly string Timeline = PathOf(nameof(StandbySpec.Timeline));
}

/// <summary>The paths of fields within spec.bootstrap.fromSnapshot.</summary>
internal static class SourceField
{
    public static readonly string Archive = PathOf(nameof(SnapshotSource.Archive));
    public static readonly string BucketAsOf = PathOf(nameof(SnapshotSource.BucketAsOf));
    public static readonly string IdentitySecret = PathOf(nameof(SnapshotSource.IdentitySecret));
    public static readonly string Name = PathOf(nameof(SnapshotSource.Name));
    public static readonly string NewRevision = PathOf(nameof(SnapshotSource.NewRevision));
}

/// <summary>The paths of fields within spec.bootstrap.fromSnapshot.archive.</summary>
internal static class MomentField
{
    public static readonly string BeforeDeletionOf = PathOf(nameof(ArchiveMoment.BeforeDeletionOf));
    public static readonly string Cluster = PathOf(nameof(ArchiveMoment.Cluster));
    public static readonly string Destination = PathOf(nameof(ArchiveMoment.Destination));
    public static readonly string Namespace = PathOf(nameof(ArchiveMoment.Namespace));
    public static readonly string Revision = PathOf(nameof(ArchiveMoment.Revision));
    public static readonly string Time = PathOf(nameof(ArchiveMoment.Time));
    public static readonly string Timeline = PathOf(nameof(ArchiveMoment.Timeline));
}

/// <summary>The paths of fields within a destination of backups, such as spec.snapshots.destination.</summary>
internal static class DestinationField
{
    public static readonly string Azure = PathOf(nameof(SnapshotDestination.Azure));
    public static readonly string Claim = PathOf(nameof(SnapshotDestination.PersistentVolumeClaim));
    public static readonly string Encryption = PathOf(nameof(SnapshotDestination.Encryption));
    public static readonly string Gcs = PathOf(nameof(SnapshotDestination.Gcs));
    public static readonly string S3 = PathOf(nameof(SnapshotDestination.S3));
}

/// <summary>The paths of fields within the part of a destination that names its bucket or PVC, such as
/// destination.s3.</summary>
internal static class StoreField
{
    public static readonly string Account = PathOf(nameof(AzureDestination.Account));
    public static readonly string Addressing = PathOf(nameof(S3Destination.Addressing));
    public static readonly string Bucket = PathOf(nameof(S3Destination.Bucket));
    public static readonly string ClaimName = PathOf(nameof(ClaimDestination.ClaimName));
    public static readonly string Container = PathOf(nameof(AzureDestination.Container));
    public static readonly string CredentialsSecret = PathOf(nameof(S3Destination.CredentialsSecret));
    public static readonly string Endpoint = PathOf(nameof(S3Destination.Endpoint));
    public static readonly string KmsKeyId = PathOf(nameof(S3Destination.KmsKeyId));
    public static readonly string Path = PathOf(nameof(ClaimDestination.Path));
    public static readonly string Prefix = PathOf(nameof(S3Destination.Prefix));
    public static readonly string Region = PathOf(nameof(S3Destination.Region));
}
