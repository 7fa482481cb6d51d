using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    "!has(self.client) || self.client.issuer != 'Secret' || has(self.client.secretName)",
    "spec.tls.client.secretName is required when spec.tls.client.issuer is Secret")]
[ValidationRule(
    "!has(self.peer) || self.peer.issuer != 'Secret' || has(self.peer.secretName)",
    "spec.tls.peer.secretName is required when spec.tls.peer.issuer is Secret")]
[ValidationRule(
    "!has(self.client) || self.client.issuer != 'CertManager' || has(self.client.issuerRef)",
    "spec.tls.client.issuerRef is required when spec.tls.client.issuer is CertManager")]
[ValidationRule(
    "!has(self.peer) || self.peer.issuer != 'CertManager' || has(self.peer.issuerRef)",
    "spec.tls.peer.issuerRef is required when spec.tls.peer.issuer is CertManager")]
public sealed class TlsSpec : ApiModel
{
    [Description("TLS for client connections. If unset, the port stays as it is, and a new cluster gets TLS.")]
    public ClientTlsSpec? Client { get; set; }

    [Description("Mutual TLS between members. If unset, the port stays as it is, and a new cluster gets TLS.")]
    public PeerTlsSpec? Peer { get; set; }
}

public sealed class ClientTlsSpec : ApiModel
{
    [Description("If false, the client port uses only plain text, and the other fields have no effect.")]
    public bool? Enabled { get; set; }

    [Default]
    [Description(
        "Source of the certificates: the operator's own CA (Operator), a Secret that you provide (Secret), or " +
        "cert-manager (CertManager).")]
    public CertificateIssuer Issuer { get; set; } = CertificateIssuer.Operator;

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of a Secret with tls.crt, tls.key and ca.crt. Required if issuer is Secret.")]
    public string? SecretName { get; set; }

    [Description("The cert-manager issuer that signs the certificates. Required if issuer is CertManager.")]
    public IssuerReference? IssuerRef { get; set; }

    [Description(
        "If true, clients must present a certificate signed by the same CA as the server certificate. If unset, it " +
        "stays as it is. When the port first gets TLS, it is true unless spec.auth.enabled is true.")]
    public bool? RequireClientCertificate { get; set; }

    [Description("If true, the client port accepts plain text too, from any client. Use it while clients move to TLS.")]
    public bool? AllowPlainText { get; set; }

    [ItemsMaximum(32)]
    [ItemPattern(Patterns.HostOrAddress, 253)]
    [Description("Extra DNS names and IP addresses to include in the server certificate.")]
    public IList<string>? ExtraNames { get; set; }

    [ItemsMaximum(32)]
    [ItemPattern(Patterns.ObjectName, 63)]
    [Description(
        "Users that get their own client certificate, in the Secret CLUSTER-user-USER-tls. The common name is the " +
        "user's name. If issuer is Secret, you create these Secrets yourself.")]
    public IList<string>? Users { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description(
        "User whose certificate the operator connects with. It gets a Secret like those in users. If unset, the " +
        "operator uses the server certificate.")]
    public string? OperatorUser { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 63)]
    [Description(
        "User whose certificate snapshot Jobs connect with. It gets a Secret like those in users. If unset, Jobs use " +
        "CLUSTER-user-tls, or the server certificate if issuer is Secret.")]
    public string? SnapshotUser { get; set; }

    /// <summary>Returns a copy that shares its lists and nested objects with these settings.</summary>
    public ClientTlsSpec Copy() => (ClientTlsSpec)MemberwiseClone();
}

public sealed class PeerTlsSpec : ApiModel
{
    [Description("If false, the peer port uses only plain text, and the other fields have no effect.")]
    public bool? Enabled { get; set; }

    [Default]
    [Description(
        "Source of the certificates: the operator's own CA (Operator), a Secret that you provide (Secret), or " +
        "cert-manager (CertManager).")]
    public CertificateIssuer Issuer { get; set; } = CertificateIssuer.Operator;

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of a Secret with tls.crt, tls.key and ca.crt. Required if issuer is Secret.")]
    public string? SecretName { get; set; }

    [Description("The cert-manager issuer that signs the certificates. Required if issuer is CertManager.")]
    public IssuerReference? IssuerRef { get; set; }

    [ItemsMaximum(32)]
    [ItemPattern(Patterns.HostOrAddress, 253)]
    [Description(
        "DNS names and IP addresses of etcd members, for a move from or to etcd. The peer port accepts certificates " +
        "for these hosts as well as the members' own. Changing the list restarts the members one at a time.")]
    public IList<string>? AllowedHosts { get; set; }
}

public enum CertificateIssuer
{
    Operator,
    Secret,
    CertManager,
}

public enum IssuerKind
{
    Issuer,
    ClusterIssuer,
}

public sealed class IssuerReference : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the cert-manager Issuer or ClusterIssuer.")]
    public string Name { get; set; } = "";

    [Default]
    [Description("Kind of the issuer: Issuer (in the same namespace) or ClusterIssuer (cluster-wide).")]
    public IssuerKind Kind { get; set; } = IssuerKind.Issuer;
}
