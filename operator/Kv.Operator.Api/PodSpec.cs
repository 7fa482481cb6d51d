using System.ComponentModel;
using System.Text.Json;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>User additions to the members' pods. The lists are raw JSON, so that they can use Kubernetes fields that
/// this operator does not know.</summary>
public sealed class PodSpec : ApiModel
{
    [ItemsMaximum(8)]
    [PreserveUnknownFields]
    [Description("More containers, as in a pod spec. A pod gets client traffic only while they are ready.")]
    public IList<JsonElement>? Containers { get; set; }

    [ItemsMaximum(8)]
    [PreserveUnknownFields]
    [Description("Init containers and native sidecars, as in a pod spec. They run before the operator's own.")]
    public IList<JsonElement>? InitContainers { get; set; }

    [ItemsMaximum(16)]
    [PreserveUnknownFields]
    [Description("More volumes, as in a pod spec.")]
    public IList<JsonElement>? Volumes { get; set; }

    [ItemsMaximum(16)]
    [PreserveUnknownFields]
    [Description("More volume mounts of the kv-node container, as in a container spec.")]
    public IList<JsonElement>? VolumeMounts { get; set; }

    [ItemsMaximum(32)]
    [ItemPattern("^--[a-z][-a-z0-9]*(=.*)?$", 1024)]
    [Description(
        "More flags for kv-node, such as --tls-min-version=TLS1.3. Flags that the operator sets, or that endanger " +
        "the data, are refused.")]
    public IList<string>? Flags { get; set; }

    [PreserveUnknownFields]
    [Description(
        "Security context of the members, the archiver and all Jobs, as in a pod spec. It replaces the default user, " +
        "group and fsGroup of 65532. Set it to {} where the platform assigns them, as OpenShift does.")]
    public JsonElement? SecurityContext { get; set; }
}

[ValidationRule(
    $"self.schedule.matches('{Patterns.Cron}')",
    "the schedule of a rollout window must be a cron expression with five fields, such as '0 2 * * SAT'")]
public sealed class RolloutWindow : ApiModel
{
    [Required]
    [Length(9, 100)]
    [Description("When the window opens, in cron format: minute, hour, day of month, month, day of week.")]
    public string Schedule { get; set; } = "";

    [Required]
    [Pattern(Patterns.Span)]
    [Length(2, 7)]
    [Description("How long it stays open, such as 90m or 4h.")]
    public string Duration { get; set; } = "";

    [Length(1, 64)]
    [Description("Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.")]
    public string? TimeZone { get; set; }
}
