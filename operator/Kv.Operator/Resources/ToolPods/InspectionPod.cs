using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>Builds the pod that reads what a volume holds after a backup tool has restored it, without starting a
/// member on the volume, and reads that pod's result. The pod has the member's name and placement, and returns its
/// result in its termination message. See <see cref="Clusters.Planning.Rules.CopyRules"/> for the whole
/// procedure.</summary>
public static class InspectionPod
{
    private const string ResultFile = "/dev/termination-log";

    /// <summary>Builds a pod that reports what a member's volume holds after a backup tool has restored it, without
    /// starting the member. It is the member's own pod, so that it gets the same volumes and placement, but runs only
    /// <c>kv-node data inspect</c>.</summary>
    /// <param name="claimUid">The UID of the inspected claim. It is noted on the pod, so that the result counts only
    /// for that claim.</param>
    public static V1Pod Build(ClusterLayout layout, string member, string claimUid)
    {
        V1Pod pod = MemberPod.Build(layout, member, PodStart.Resume, "", isServing: false);
        pod.SetAnnotation(Names.Inspects, claimUid);
        pod.Spec.RestartPolicy = "OnFailure";
        pod.Spec.Subdomain = null;
        pod.Spec.Volumes = [.. pod.Spec.Volumes!.Where(volume => volume.Name is "data" or "log" or "tmp")];
        pod.Spec.InitContainers = null;
        V1Container container = VolumePreparation.Tool(
            pod,
            MemberPod.Container,
            ["data", "inspect", .. VolumePreparation.DirectoryFlags(pod), $"--result-file={ResultFile}"]);
        container.TerminationMessagePath = ResultFile;
        pod.Spec.Containers = [container];
        return ToolPod.WithRules(pod, layout);
    }

    /// <summary>Reads the result of a pod that inspects what a member's restored volume holds. The result has the
    /// volume's contents, or a failure, or neither while the container has not ended.</summary>
    /// <returns>The progress or the result of the inspection, or null if the pod is not an inspection pod.</returns>
    public static VolumeInspection? Read(V1Pod pod, ClusterLayout layout)
    {
        if (pod.GetAnnotation(Names.Inspects) is not { } claimUid)
            return null;
        V1ContainerStatus? status = pod.Status.ContainerStatuses?.FirstOrDefault(
            container => container.Name == MemberPod.Container);
        V1ContainerStateTerminated? ended = status?.State?.Terminated ?? status?.LastState?.Terminated;
        var pending = new VolumeInspection(claimUid);
        if (ended is null)
            return pending;
        if (ended.ExitCode != 0)
            return pending with { Failure = $"exit code {ended.ExitCode}: {ContainerError.Of(ended.Message)}" };

        return Parse(ended.Message, layout, pod.Name()) is { } contents
            ? pending with { Contents = contents }
            : pending with { Failure = "its result cannot be read" };
    }

    /// <summary>Parses the JSON that <c>kv-node data inspect</c> prints. Returns null if the output does not have the
    /// expected form.</summary>
    public static VolumeContents? Parse(string? output, ClusterLayout layout, string member)
    {
        try
        {
            return JsonNode.Parse(output ?? "") is { } result ? Parse(result, layout, member) : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Converts the JSON of <c>kv-node data inspect</c> into a description of the data on a member's volume.
    /// For an empty or damaged volume, the description has only the problem.</summary>
    private static VolumeContents Parse(JsonNode result, ClusterLayout layout, string member)
    {
        if ((bool?)result["empty"] == true)
            return new VolumeContents { Problem = "it is empty" };
        if ((string?)result["damaged"] is { } cause)
            return new VolumeContents { Problem = cause };

        // HasOwnAddress below says whether the peer URL in the data is this member's own. A copy from another cluster
        // normally has that cluster's URL.
        string clusterId = (string?)result["clusterId"] ?? throw new FormatException("The cluster ID is missing.");
        return new VolumeContents
        {
            ClusterId = clusterId,
            Term = ValueOrDefault<ulong>(result, "term"),
            Index = ValueOrDefault<ulong>(result, "index"),
            Revision = ValueOrDefault<long>(result, "revision"),
            RaisesRevision = ValueOrDefault<bool>(result, "raisesRevision"),
            Voters = ValueOrDefault<int>(result, "voters"),
            IsLearner = ValueOrDefault<bool>(result, "isLearner"),
            HasOwnAddress = result["peerUrls"]?.AsArray()
                .Any(url => layout.MemberAt((string?)url ?? "") == member) == true,
        };
    }

    /// <summary>Returns the value of a JSON field, or zero or false if the field is missing.</summary>
    private static T ValueOrDefault<T>(JsonNode result, string field)
        where T : struct => result[field]?.GetValue<T>() ?? default;
}
