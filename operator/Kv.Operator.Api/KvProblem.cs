using System.ComponentModel;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>One thing that is wrong with a cluster.</summary>
public sealed class KvProblem : ApiModel
{
    public const int CountMax = 16;

    [Description("One of the reasons of the condition Degraded.")]
    public string Reason { get; set; } = "";

    [Description("The cause, and what cures it.")]
    public string Message { get; set; } = "";
}
