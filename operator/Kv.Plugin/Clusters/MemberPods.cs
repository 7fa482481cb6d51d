using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>The pods of a cluster's members. Unlike the cluster's status, the pods are current even if no operator
/// runs.</summary>
/// <param name="list">The list of pods from kubectl. It is null if the user may not list pods.</param>
internal sealed class MemberPods(ClusterView cluster, JsonNode? list)
{
    /// <summary>The number of members that are ready according to both the status and their pods.</summary>
    public long ReadyCount => list is null ? Reported : Math.Min(Reported, cluster.Members.Count(IsHealthyAndRunning));

    private long Reported => cluster.Status.Number(StatusField.ReadyReplicas) ?? 0;

    /// <summary>Whether the status calls a member healthy although the member's pod is not ready. A new member serves
    /// shortly before its first readiness probe. So a pod that exists contradicts the status only if the status also
    /// counts more ready members than the pods confirm.</summary>
    public bool Contradicts(JsonNode member)
    {
        if (list is null || !member.IsTrue(MemberField.Healthy))
            return false;
        return StateOf(member) switch
        {
            "Running" => false,
            "none" => true,
            _ => ReadyCount < Reported,
        };
    }

    /// <summary>Describes the state of a member's pod in one word. The word is "none" if the pod does not exist, and
    /// "?" if the user may not list pods.</summary>
    public string StateOf(JsonNode member)
    {
        if (Array.Find(list.Items("items"), each => each.Name() == member.Text(MemberField.Name)) is not { } pod)
            return list is null ? "?" : "none";
        if (pod.At("metadata.deletionTimestamp") is not null)
            return "Terminating";
        string? waiting = pod.Items("status.initContainerStatuses").Concat(pod.Items("status.containerStatuses"))
            .Select(each => each.Text("state.waiting.reason")).FirstOrDefault(reason => reason.Length > 0);

        string phase = pod.Text("status.phase");
        return waiting ?? (phase == "Running" && !IsReady(pod) ? "NotReady" : phase);
    }

    /// <summary>Whether a pod has the condition Ready. The phase is not enough, because a pod on a dead node keeps the
    /// phase Running.</summary>
    public static bool IsReady(JsonNode pod) =>
        pod.Items("status.conditions").Any(each => each.Text("type") == "Ready" && each.Text("status") == "True");

    private bool IsHealthyAndRunning(JsonNode member) =>
        member.IsTrue(MemberField.Healthy) && StateOf(member) == "Running";
}
