using System.ComponentModel;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>One thing that is wrong with a cluster.</summary>
public sealed class KvProblem : ApiModel
{
    public const int CountMax = 16;

    [Description("The kind of problem, such as MemberDown. The manual's troubleshooting page explains each reason.")]
    public string Reason { get; set; } = "";

    [Description("How soon a person must act: Now, Today or Soon.")]
    public string? Urgency { get; set; }

    [Description("What is wrong, and its cause.")]
    public string Message { get; set; } = "";

    [Description("What a person should do about it.")]
    public string? Advice { get; set; }
}
