using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>The settings that the operator remembers, so that it can go back to them. They are kept as JSON text,
/// because the API server neither prunes a text nor fills defaults into it.</summary>
public sealed class KvSettingsStatus : ApiModel
{
    [Description("The metadata.generation that was last checked.")]
    public long? ObservedGeneration { get; set; }

    [Description("The members' settings in the last valid spec, as JSON.")]
    public string? LastValid { get; set; }

    [Description("True while the spec is refused, so that lastValid is in force.")]
    public bool? Refused { get; set; }

    [ItemsMaximum(72)]
    [Description("The pod templates that members run, have last served with, or are to get. The oldest is first.")]
    public IList<KvPodTemplate>? Templates { get; set; }
}

public sealed class KvPodTemplate : ApiModel
{
    [Description("Hash of the template, as in the annotation of a pod.")]
    public string? Hash { get; set; }

    [Description("The fields of the spec from which the pod is built, as JSON.")]
    public string? Spec { get; set; }
}

public sealed class KvFailedRolloutStatus : ApiModel
{
    [Description("Hash of the pod template that failed.")]
    public string? Template { get; set; }

    [Description("The member that failed with it. Absent if a check found the error before the rollout.")]
    public string? Member { get; set; }

    [Description("The error.")]
    public string? Error { get; set; }

    [Description("Time of the last failure. Absent while the template is tried again.")]
    public DateTime? At { get; set; }

    [Description("Number of times that a member has failed with it.")]
    public int? Attempts { get; set; }

    [Description("True if a Job can tell whether the error persists, without stopping a member.")]
    public bool? ShowsInCheck { get; set; }

    [Description("True if the member has served again with its old settings.")]
    public bool? Confirmed { get; set; }
}
