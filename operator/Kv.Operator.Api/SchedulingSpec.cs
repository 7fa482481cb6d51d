using System.ComponentModel;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class SchedulingSpec : ApiModel
{
    [Default]
    [Description(
        "Places members on different nodes. Required enforces this, Preferred does it where possible, and Off " +
        "disables it.")]
    public SpreadRule NodeSpread { get; set; } = SpreadRule.Preferred;

    [Default]
    [Description(
        "Spreads members evenly across zones. Required enforces this, Preferred does it where possible, and Off " +
        "disables it.")]
    public SpreadRule ZoneSpread { get; set; } = SpreadRule.Preferred;

    [ItemsMaximum(32)]
    [Description("Node selector of the member pods.")]
    public IDictionary<string, string>? NodeSelector { get; set; }

    [ItemsMaximum(32)]
    [Description("Tolerations of the member pods.")]
    public IList<V1Toleration>? Tolerations { get; set; }

    // Kept as raw JSON because the schema accepts any object here. An invalid affinity is then reported on its own
    // cluster and affects no other.
    [PreserveUnknownFields]
    [Description("Affinity of the member pods, as in a pod spec. If set, nodeSpread is ignored.")]
    public JsonElement? Affinity { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description("Name of the PriorityClass of the member pods.")]
    public string? PriorityClassName { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the ServiceAccount of the member pods. Members do not call the Kubernetes API, but they need an " +
        "account with workload identity to restore from a bucket without a credentials Secret.")]
    public string? ServiceAccountName { get; set; }
}

public enum SpreadRule
{
    Preferred,
    Required,
    Off,
}
