using System.ComponentModel;
using k8s.Models;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class UpgradeSpec : ApiModel
{
    [Default]
    [Description(
        "If true, the operator takes and verifies a snapshot before it changes the version of any member. If no " +
        "destination is set here or in spec.snapshots, the snapshot is skipped.")]
    public bool SnapshotBefore { get; set; } = true;

    [Description("Where to store the pre-upgrade snapshot. Defaults to spec.snapshots.destination.")]
    public SnapshotDestination? Destination { get; set; }

    [Description("Requests and limits of the pre-upgrade snapshot's Jobs. Defaults to spec.snapshots.resources.")]
    public V1ResourceRequirements? Resources { get; set; }
}

public sealed class KvUpgradeSnapshotStatus : ApiModel
{
    [Description("Name of the KvSnapshot.")]
    public string? Name { get; set; }

    [Description("Image that the members were running when the snapshot was requested.")]
    public string? From { get; set; }

    [Description("Number of the current attempt, starting at 1.")]
    public int? Attempt { get; set; }

    [Description("Time when the snapshot was requested.")]
    public DateTime? At { get; set; }

    [Description("State of the pre-upgrade snapshot: Taking, Verified or Skipped.")]
    public string? Step { get; set; }
}
