using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[KubernetesEntity(
    Group = Names.Group,
    ApiVersion = ResourceKinds.Version,
    Kind = ResourceKinds.User,
    PluralName = ResourceKinds.UserPlural)]
[KubernetesEntityShortNames("kvu")]
[GenericAdditionalPrinterColumn(".spec.cluster", "Cluster", "string")]
[GenericAdditionalPrinterColumn(".status.username", "User", "string")]
[GenericAdditionalPrinterColumn(".status.phase", "Phase", "string")]
[GenericAdditionalPrinterColumn(".metadata.creationTimestamp", "Age", "date")]
[GenericAdditionalPrinterColumn(".status.message", "Message", "string")]
[Description("An etcd user of a KvCluster, and a Secret with its credentials. Deleting it revokes the access.")]
[ValidationRule("size(self.metadata.name) <= 63", "metadata.name must be at most 63 characters long")]
public sealed class V1KvUser : CustomKubernetesEntity<KvUserSpec, KvUserStatus>;

[ValidationRule(
    "self.cluster == oldSelf.cluster && has(self.username) == has(oldSelf.username) && " +
    "(!has(self.username) || self.username == oldSelf.username)",
    "spec.cluster and spec.username of a KvUser cannot be changed: create a new KvUser instead")]
public sealed class KvUserSpec : ApiModel
{
    [Required]
    [Pattern(Patterns.ClusterName)]
    [Length(1, 40)]
    [Description("Name of the KvCluster, in the same namespace. Cannot be changed later.")]
    public string Cluster { get; set; } = "";

    [Pattern(Patterns.UserName)]
    [Length(1, 64)]
    [Description("Name of the etcd user. Defaults to the name of the KvUser. Cannot be changed later.")]
    public string? Username { get; set; }

    [ItemsMaximum(64)]
    [Description(
        "The keys that the user can access. If unset, it can access none. Without authentication in the cluster, " +
        "only a user that may read and write all keys gets credentials.")]
    public IList<KeyPermission>? Permissions { get; set; }

    [Description(
        "How the user proves who it is. Defaults to Certificate if the cluster requires client certificates, and " +
        "otherwise to Password.")]
    public UserLoginKind? Login { get; set; }

    [Pattern(Patterns.Span)]
    [Length(2, 8)]
    [Description(
        "Age at which the certificate or password is replaced, such as 30d. By default, a certificate is replaced " +
        "after 60 days and a password never.")]
    public string? RenewAfter { get; set; }

    [Default]
    [Description("The Secret that the operator writes for the user.")]
    public UserSecretSpec Secret { get; set; } = new();
}

public enum UserLoginKind
{
    Certificate,
    Password,
}

public enum KeyAccess
{
    Read,
    Write,
    ReadWrite,
}

[ValidationRule("has(self.prefix) != has(self.key)", "a permission needs either prefix or key")]
[ValidationRule(
    "!has(self.rangeEnd) || (has(self.key) && self.key < self.rangeEnd)",
    "rangeEnd of a permission needs a key that sorts before it")]
public sealed class KeyPermission : ApiModel
{
    [Length(0, 1024)]
    [Description("Covers all keys that start with this text. An empty prefix covers every key.")]
    public string? Prefix { get; set; }

    [Length(1, 1024)]
    [Description("Covers this key, or with rangeEnd the range that starts at it.")]
    public string? Key { get; set; }

    [Length(1, 1024)]
    [Description("The first key after the range.")]
    public string? RangeEnd { get; set; }

    [Required]
    [Description("What the user can do with these keys.")]
    public KeyAccess Access { get; set; }
}

[ValidationRule(
    "has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name) && " +
    "has(self.namespaceName) == has(oldSelf.namespaceName) && " +
    "(!has(self.namespaceName) || self.namespaceName == oldSelf.namespaceName)",
    "the name and namespace in spec.secret cannot be changed: create a new KvUser instead")]
public sealed class UserSecretSpec : ApiModel
{
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the Secret. Defaults to the name of the KvUser. Cannot be changed later.")]
    public string? Name { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description(
        "Namespace of the Secret, if it is not the KvUser's. The cluster's spec.auth.secretNamespaces must list it. " +
        "Cannot be changed later.")]
    public string? NamespaceName { get; set; }

    [ItemsMaximum(7)]
    [Description(
        "Other names for the Secret's keys, by their usual names: endpoints, hosts, username, password, ca.crt, " +
        "tls.crt and tls.key.")]
    public IDictionary<string, string>? Keys { get; set; }
}

public sealed class KvUserStatus : ApiModel
{
    [Description("The metadata.generation that this status is based on.")]
    public long? ObservedGeneration { get; set; }

    [Description("Ready, or the reason why the user is not.")]
    public string? Phase { get; set; }

    [Description("Details of the phase.")]
    public string? Message { get; set; }

    [Description("Name of the etcd user, once the operator has created it.")]
    public string? Username { get; set; }

    [Description("ID of the cluster that the user was created in, in hexadecimal.")]
    public string? ClusterId { get; set; }

    [Description("Time when the certificate or password in the Secret was made.")]
    public DateTime? IssuedAt { get; set; }

    [ItemsMaximum(16)]
    [XListMapKeys("type")]
    [Description("Conditions of the user. Ready is true if the etcd user and the Secret match the spec.")]
    public IList<V1Condition>? Conditions { get; set; }
}
