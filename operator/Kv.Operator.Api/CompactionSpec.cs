using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    "has(self.keepMinutes) != has(self.keepRevisions)",
    "set exactly one of spec.compaction.keepMinutes and spec.compaction.keepRevisions")]
public sealed class CompactionSpec : ApiModel
{
    [RangeMinimum(1)]
    [RangeMaximum(5256000)]
    [Description("Minutes of key history to keep. Older revisions are compacted.")]
    public int? KeepMinutes { get; set; }

    [RangeMinimum(1)]
    [RangeMaximum(1000000000)]
    [Description("Number of recent revisions to keep. Older revisions are compacted.")]
    public int? KeepRevisions { get; set; }
}

public sealed class DefragmentationSpec : ApiModel
{
    [Default]
    [Description(
        "If true, the operator defragments a member when the unused space in its database reaches the threshold.")]
    public bool Enabled { get; set; } = true;

    [Default]
    [Pattern(Patterns.Bytes)]
    [Length(1, 20)]
    [Description("Amount of unused space in a member's database that triggers defragmentation, such as 512Mi.")]
    public string Threshold { get; set; } = "512Mi";
}
