using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[KubernetesEntity(
    Group = Names.Group,
    ApiVersion = ResourceKinds.Version,
    Kind = ResourceKinds.Cluster,
    PluralName = ResourceKinds.ClusterPlural)]
[KubernetesEntityShortNames("kvc")]
[KubernetesEntityCategories("all")]
[ScaleSubresource(".spec.replicas", ".status.replicas", LabelSelectorPath = ".status.selector")]
[GenericAdditionalPrinterColumn(".status.attention", "Attention", "string")]
[GenericAdditionalPrinterColumn(".spec.replicas", "Replicas", "integer")]
[GenericAdditionalPrinterColumn(".status.readyReplicas", "Ready", "integer")]
[GenericAdditionalPrinterColumn(".status.phase", "Phase", "string")]
[GenericAdditionalPrinterColumn(".status.backup", "Backup", "string")]
[GenericAdditionalPrinterColumn(".status.restorableUntil", "Backup-Age", "date")]
[GenericAdditionalPrinterColumn(".status.release", "Release", "string")]
[GenericAdditionalPrinterColumn(".metadata.creationTimestamp", "Age", "date")]
[GenericAdditionalPrinterColumn(".status.observedAt", "Observed", "date")]
[GenericAdditionalPrinterColumn(".status.version", "Version", "string", Priority = 1)]
[GenericAdditionalPrinterColumn(".status.leader", "Leader", "string", Priority = 1)]
[GenericAdditionalPrinterColumn(".status.message", "Message", "string", Priority = 1)]
[Description("A replicated, etcd-compatible key-value store.")]
[ValidationRule(
    "size(self.metadata.name) <= 40",
    "metadata.name must be at most 40 characters long, because pod and host names are derived from it")]
[ValidationRule(
    "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
    "metadata.name must be a DNS label that starts with a letter, because Service and host names are derived from it")]
[ValidationRule(
    "!has(oldSelf.status) || !has(oldSelf.status.clusterId) || !has(oldSelf.spec) || !has(self.spec) || " +
    "(has(oldSelf.status.adoption) && !has(oldSelf.status.adoption.adoptedAt) && (!has(oldSelf.status.members) || " +
    "oldSelf.status.members.all(m, has(m.phase) && m.phase != 'Ready'))) || " +
    "(has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName) && " +
    "(!has(self.spec.storage.storageClassName) || " +
    "self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName))",
    "spec.storage.storageClassName cannot be changed: existing volumes cannot move to another StorageClass")]
[ValidationRule(
    "!has(oldSelf.status) || !(has(oldSelf.status.clusterId) || has(oldSelf.status.recovery)) || " +
    "!has(oldSelf.spec) || !has(oldSelf.spec.bootstrap) || !has(oldSelf.spec.bootstrap.fromSnapshot) || " +
    "!has(self.spec) || !has(self.spec.bootstrap) || !has(self.spec.bootstrap.fromSnapshot) || " +
    "self.spec.bootstrap.fromSnapshot == oldSelf.spec.bootstrap.fromSnapshot",
    "spec.bootstrap.fromSnapshot cannot be changed: the cluster has already formed")]
[ValidationRule(
    "(has(self.spec) && has(self.spec.bootstrap) && has(self.spec.bootstrap.fromSnapshot)) == " +
    "(has(oldSelf.spec) && has(oldSelf.spec.bootstrap) && has(oldSelf.spec.bootstrap.fromSnapshot)) || " +
    "(has(oldSelf.status) && (has(oldSelf.status.restoredFrom) || (has(oldSelf.status.problems) && " +
    $"oldSelf.status.problems.exists(p, has(p.reason) && p.reason in ['{Reasons.EarlierLife}', " +
    $"'{Reasons.BackupsUnreadable}']))))",
    "spec.bootstrap cannot be added to or removed from a cluster unless it has formed from a snapshot")]
[ValidationRule(
    "(has(self.spec) && has(self.spec.bootstrap) && has(self.spec.bootstrap.fromEtcd)) == " +
    "(has(oldSelf.spec) && has(oldSelf.spec.bootstrap) && has(oldSelf.spec.bootstrap.fromEtcd)) || " +
    "(has(oldSelf.status) && has(oldSelf.status.adoption) && has(oldSelf.status.adoption.adoptedAt))",
    "spec.bootstrap cannot be added to or removed from a cluster unless it has finished adopting etcd")]
[ValidationRule(
    "!has(oldSelf.spec) || !has(oldSelf.spec.standby) || (has(self.spec) && has(self.spec.standby)) || " +
    "(has(oldSelf.status) && has(oldSelf.status.clusterId))",
    "spec.standby cannot be removed from a standby: promote it with a KvRestore")]
[ValidationRule(
    $"{TlsProtectionRules.DoesNotGuardPeers} || {TlsProtectionRules.KeepsPeerTls}",
    "spec.tls.peer cannot turn TLS off: first set spec.tlsProtection to false, in a change of its own")]
[ValidationRule(
    $"{TlsProtectionRules.DoesNotGuardClients} || {TlsProtectionRules.KeepsClientTls}",
    "spec.tls.client cannot turn TLS off, allow plain text or stop requiring certificates: first set " +
    "spec.tlsProtection to false, in a change of its own")]
// The next two rules apply only to a new object, which is recognized by having no status. StorageSpec has the rules for
// changes, so a stored object with a plain byte count stays valid.
[ValidationRule(
    "has(self.status) || !has(self.spec) || !has(self.spec.storage.size) || " +
    "!self.spec.storage.size.matches('[0-9]$')",
    "spec.storage.size needs a unit, as in 10Gi")]
[ValidationRule(
    "has(self.status) || !has(self.spec) || !has(self.spec.storage.quota) || " +
    "!self.spec.storage.quota.matches('^[0-9]{1,7}([.][0-9]+)?$')",
    "spec.storage.quota needs a unit, as in 2Gi")]
public sealed class V1KvCluster : CustomKubernetesEntity<KvClusterSpec, KvClusterStatus>;
