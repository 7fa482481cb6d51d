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
    public long ReadyCount => list is null
        ? Reported
        : Math.Min(
            Reported, cluster.Members.Count(each => each.IsTrue(MemberField.Healthy) && StateOf(each) == "Running"));

    private long Reported => cluster.Status.Number(StatusField.ReadyReplicas) ?? 0;

    /// <summary>Whether the status calls a member healthy although the member's pod is not ready. A new member serves
    /// shortly before its first readiness probe. So a pod that exists contradicts the status only if the status also
    /// counts more ready members than the pods confirm.</summary>
    public bool Contradicts(JsonNode member) => list is not null && member.IsTrue(MemberField.Healthy) &&
        StateOf(member) != "Running" && (ReadyCount < Reported || StateOf(member) == "none");

    public string StateOf(JsonNode member)
    {
        if (Array.Find(list.Items("items"), each => each.Name() == member.Text(MemberField.Name)) is not { } pod)
            return list is null ? "?" : "none";
        if (pod.At("metadata.deletionTimestamp") is not null)
            return "Terminating";
        string? waiting = pod.Items("status.initContainerStatuses").Concat(pod.Items("status.containerStatuses"))
            .Select(each => each.Text("state.waiting.reason")).FirstOrDefault(reason => reason.Length > 0);

        // A pod on a dead node keeps the phase Running. Only its condition Ready changes.
        bool isReady =
            pod.Items("status.conditions").Any(each => each.Text("type") == "Ready" && each.Text("status") == "True");
        string phase = pod.Text("status.phase");
        return waiting ?? (phase == "Running" && !isReady ? "NotReady" : phase);
    }
}
