using k8s.Models;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Explains a pod that finds no node because the members must be spread over the nodes. The operator expresses
/// spec.scheduling.nodeSpread as affinities, so the scheduler's message blames rules that the user never wrote.
/// </summary>
internal static class SpreadProblems
{
    private const string HasMember = "already run a member (spec.scheduling.nodeSpread)";
    private const string NodeAffinityMismatch = "didn't match Pod's node affinity/selector";

    private static readonly string[] AntiAffinityMismatches =
        ["didn't match pod anti-affinity rules", "didn't satisfy existing pods anti-affinity rules"];

    /// <summary>Returns the pod with the scheduler's message in the terms of the spec, and with the cure. A pod that
    /// the spread does not keep from a node is returned unchanged.</summary>
    public static ObservedPod Explain(ObservedPod observed, V1Pod pod, DesiredCluster desired)
    {
        // The operator does not spread the members if the spec has an affinity of its own.
        if (observed.Problem != PodProblem.Unschedulable || !desired.SpreadsOverNodes)
            return observed;

        string text = observed.ProblemText;
        foreach (string mismatch in AntiAffinityMismatches)
            text = text.Replace(mismatch, HasMember, StringComparison.Ordinal);

        // The scheduler has one phrase for a node affinity and a node selector, so it does not say which has failed.
        if (AvoidsNodesByName(pod))
            text = text.Replace(NodeAffinityMismatch, $"{HasMember} or are not selected", StringComparison.Ordinal);
        if (text == observed.ProblemText)
            return observed;

        string cure = desired.NeedsOwnNodes
            ? "Each member needs a node of its own. Add a node, lower spec.replicas, or set " +
                "spec.scheduling.nodeSpread to Preferred."
            : "Add a node.";
        return observed with { ProblemText = text, ProblemAdvice = cure };
    }

    private static bool AvoidsNodesByName(V1Pod pod) =>
        pod.Spec.Affinity?.NodeAffinity?.RequiredDuringSchedulingIgnoredDuringExecution?.NodeSelectorTerms
            is [{ MatchFields: [{ OperatorProperty: "NotIn" }, ..] }];
}
