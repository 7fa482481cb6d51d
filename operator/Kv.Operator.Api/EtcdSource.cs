using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule("size(self.endpoints) > 0", "spec.bootstrap.fromEtcd.endpoints must contain at least one URL")]
public sealed class EtcdSource : ApiModel
{
    [Required]
    [ItemsMaximum(9)]
    [ItemPattern("^https?://[^/\\s]+$", 512)]
    [Description("Client URLs of the etcd cluster to adopt. List all of its members if possible.")]
    public IList<string> Endpoints { get; set; } = [];

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the Secret that the operator uses to connect to etcd over TLS. It must contain ca.crt, plus tls.crt " +
        "and tls.key if etcd requires client certificates.")]
    public string? TlsSecret { get; set; }

    [Default]
    [Description(
        "If true, the operator removes the original etcd members once all the new members have joined. Move your " +
        "clients to the new Service first.")]
    public bool Finalize { get; set; }
}
