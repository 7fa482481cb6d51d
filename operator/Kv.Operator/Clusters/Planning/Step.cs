using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning;

/// <summary>The result of planning: the action that a reconcile pass takes, with the facts that the status reports
/// about it.</summary>
/// <param name="Desired">The desired state, including any problem of the spec that the pass has found.</param>
/// <param name="Reason">The reason of the conditions Ready and Progressing, unless the action is blocked.</param>
public sealed record Step(DesiredCluster Desired, ProgressReason Reason, ClusterAction Action)
{
    /// <summary>A problem that the status must report although it does not block this step's action; null if there is
    /// no such problem.</summary>
    public ClusterAction.Blocked? OtherProblem { get; init; }

    /// <summary>The actions that the plan still wants although the API server has refused them, in the order of the
    /// rules. The status lists each of them as a problem.</summary>
    public IReadOnlyList<RefusedAction> Refusals { get; init; } = [];

    /// <summary>The problem that a later rule reports while this step retries a refused action; null if there is none.
    /// </summary>
    public ClusterAction.Blocked? LaterProblem { get; init; }

    /// <summary>Whether the action comes from one of the plan's last rules, which are reached only if the members need
    /// nothing. If so, a problem from outside the plan, such as a refused Service, is reported instead of the
    /// action.</summary>
    public bool IsLastResort { get; init; }

    /// <summary>The message that explains why the adoption has stalled; null if no adoption has stalled.</summary>
    public string? AdoptionDelay { get; init; }

    /// <summary>Whether the members serve their clients, but deny the operator access, so that the operator knows their
    /// state only from the readiness of their pods.</summary>
    public bool IsLockedOut { get; init; }

    /// <summary>Whether the API server would refuse to delete the KvCluster, because the Helm chart's admission policy
    /// is in force; null if spec.deletionProtection does not ask for that protection.</summary>
    public bool? IsProtected { get; init; }

    public bool IsStandby => this is { Reason: ProgressReason.Standby, Action: ClusterAction.Nothing };

    /// <summary>Makes the step that only reports a problem with one of the cluster's Kubernetes objects.</summary>
    /// <param name="problem">A blocked action, or a wait for a certificate.</param>
    public static Step ForProblem(DesiredCluster desired, ClusterAction problem) => problem switch
    {
        ClusterAction.Blocked { BlockReason: BlockReason.InvalidSpec } =>
            new Step(desired with { Problem = problem.Why }, ProgressReason.InvalidSpec, problem),
        ClusterAction.Wait => new Step(desired, ProgressReason.Forming, problem),
        _ => new Step(desired, ProgressReason.ForeignObject, problem),
    };
}
