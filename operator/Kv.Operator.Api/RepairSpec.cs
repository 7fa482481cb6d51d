using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class RepairSpec : ApiModel
{
    [RangeMinimum(1)]
    [RangeMaximum(31_536_000)]
    [Description(
        "Seconds that a member must be unhealthy on a Kubernetes node that is down before the operator replaces it. " +
        "Defaults to 600.")]
    public int? NodeTimeoutSeconds { get; set; }

    [RangeMinimum(1)]
    [RangeMaximum(31_536_000)]
    [Description(
        "Seconds that a quorum of the members must share a node or zone before the operator moves one of them. " +
        "Defaults to 600.")]
    public int? MoveAfterSeconds { get; set; }
}
