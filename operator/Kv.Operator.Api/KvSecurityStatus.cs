using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>The three sections of the spec that keep their values if a manifest leaves them out. Each has the form
/// that it has in the spec, so it can be copied into a manifest.</summary>
public sealed class KvSecurityStatus : ApiModel
{
    [PreserveUnknownFields]
    [Description(
        "The spec.tls that applies. It has no peer while the peer port uses plain text that no spec has asked for.")]
    public TlsSpec? Tls { get; set; }

    [PreserveUnknownFields]
    [Description("The spec.networkPolicy that applies.")]
    public NetworkPolicySpec? NetworkPolicy { get; set; }

    [PreserveUnknownFields]
    [Description("The spec.auth that applies.")]
    public AuthSpec? Auth { get; set; }
}
