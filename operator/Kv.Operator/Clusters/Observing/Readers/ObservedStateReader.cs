using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts pods and claims to the planner's model.</summary>
public static class ObservedStateReader
{
    public static ObservedPod Read(V1Pod pod, string member, string clusterUid)
    {
        (PodProblem problem, string text) = ProblemOf(pod);
        ExitReason exit = MemberExit.ReasonOf(NodeOf(pod) is { } node ? EndOf(node) : null);
        return new ObservedPod(member, pod.Uid(), pod.ResourceVersion() ?? "")
        {
            IsOurs = pod.GetAnnotation(Names.ClusterUid) == clusterUid,
            Template = pod.GetAnnotation(Names.TemplateHash) ?? "",
            CreatedAt = TimeOf(pod.CreationTimestamp()),
            IsTerminating = pod.DeletionTimestamp() is not null,
            IsFinished = pod.Status.Phase is "Failed" or "Succeeded",
            ReadySince = ReadySince(pod),
            InitialCluster = pod.GetAnnotation(Names.InitialCluster) ?? "",
            Recovery = int.TryParse(
                pod.GetAnnotation(Names.Recovery), CultureInfo.InvariantCulture, out int number) ? number : 0,
            IsOpenToClients = pod.GetLabel(Names.Serving) == "true",
            Crashes = NodeOf(pod)?.RestartCount ?? 0,
            HasExternalProblem = ReadySince(pod) is null &&
                (problem is PodProblem.InitFailing or PodProblem.ImageMissing || UnreadySidecarOf(pod) is not null ||
                    exit is ExitReason.Environment or ExitReason.DiskFull),
            AwaitsStart = ReadySince(pod) is null && AwaitsStart(NodeOf(pod)),
            LacksImage = PullError.Of(pod, NodeOf(pod)) is not null,
            StartedAt = NodeOf(pod) is { RestartCount: 0, State.Running.StartedAt: { } at } ? TimeOf(at) : null,
            ReportsBadData = exit is ExitReason.DatabaseDamaged or ExitReason.DataMissing,
            HasDamagedFiles = NodeOf(pod)?.State?.Running is null &&
                exit is ExitReason.DatabaseDamaged or ExitReason.LogDamaged or ExitReason.EntriesLost,
            LacksRoomToRepair = exit == ExitReason.NoRoomToRepair,
            HadFullDisk = exit == ExitReason.DiskFull,
            MemoryLimitBytes = BytesOf(ResourcesOf(pod).Limits, "memory"),
            MemoryRequestBytes = BytesOf(ResourcesOf(pod).Requests, "memory"),
            Problem = problem,
            ClientPort = MemberPod.ModeOf(pod, TlsPort.Client),
            PeerPort = MemberPod.ModeOf(pod, TlsPort.Peer),
            ProblemText = text,
        };
    }

    public static ObservedVolume Read(V1PersistentVolumeClaim claim, ClusterLayout layout) =>
        RestoredObjectReader.Add(Read(claim, MemberOf(claim), layout.Uid), claim, layout);

    internal static string MemberOf(V1PersistentVolumeClaim claim)
    {
        const string Prefix = "data-";
        return claim.Name().StartsWith(Prefix, StringComparison.Ordinal) ? claim.Name()[Prefix.Length..] : claim.Name();
    }

    public static ObservedVolume Read(V1PersistentVolumeClaim claim, string member, string clusterUid)
    {
        V1PersistentVolumeClaimCondition? resizing = claim.Status.Conditions?.FirstOrDefault(condition =>
            condition is { Type: "FileSystemResizePending", Status: "True" });
        V1PersistentVolumeClaimCondition? failing = claim.Status.Conditions?.FirstOrDefault(condition =>
            condition is { Type: "ControllerResizeError" or "NodeResizeError", Status: "True" });
        return new ObservedVolume(member, claim.Uid(), claim.ResourceVersion() ?? "")
        {
            IsOurs = claim.GetAnnotation(Names.ClusterUid) == clusterUid,
            IsTerminating = claim.DeletionTimestamp() is not null,
            IsLost = claim.Status.Phase == "Lost",
            IsRetained = claim.GetLabel(Names.Retained) == "true",
            MarkedFor = RecordConverter.ParseId(claim.GetAnnotation(Names.InitializedFor)),
            RequestedBytes = BytesOf(claim.Spec.Resources?.Requests),
            CapacityBytes = BytesOf(claim.Status.Capacity),
            AwaitsRestart = resizing is not null,
            ResizePendingSince = resizing?.LastTransitionTime is { } since ? TimeOf(since) : null,
            IsLeftOver = claim.GetAnnotation(Names.ClusterUid) is { } owner && owner != clusterUid,
            IsResumed = claim.GetAnnotation(Names.Resumed) is not null,
            IsStale = (claim.GetAnnotation(Names.Removed) ?? claim.GetAnnotation(Names.Fenced)) is not null,
            FencedBy = int.TryParse(claim.GetAnnotation(Names.Fenced), CultureInfo.InvariantCulture, out int number)
                ? number
                : null,
            PreparedFor = claim.GetAnnotation(Names.PreparedFor),
            StandbyNote = claim.GetAnnotation(Names.Standby),
            Voters = claim.GetAnnotation(Names.Voters)?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [],
            StorageClass = claim.Spec.StorageClassName,
            HasDefaultMemory = claim.GetAnnotation(Names.DefaultMemory) == "true",
            RequestedClass = claim.GetAnnotation(Names.RequestedClass),
            ProblemText = failing?.Message ?? "",
        };
    }

    /// <summary>Whether an init container keeps running beside the main containers.</summary>
    internal static bool IsNativeSidecar(V1Pod pod, V1ContainerStatus step) =>
        pod.Spec.InitContainers?.Any(each => each.Name == step.Name && each.RestartPolicy == "Always") == true;

    /// <summary>Also true after a reboot of the node, when the container has a past but cannot be started again.
    /// </summary>
    private static bool AwaitsStart(V1ContainerStatus? node) =>
        node is null or { State: null } or { State.Waiting.Reason: "ContainerCreating" or "PodInitializing" };

    private static V1ContainerStatus? NodeOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(container => container.Name == MemberPod.Container);

    private static V1ResourceRequirements ResourcesOf(V1Pod pod) =>
        pod.Spec.Containers?.FirstOrDefault(container => container.Name == MemberPod.Container)?.Resources
        ?? new V1ResourceRequirements();

    private static V1ContainerStatus? UnreadySidecarOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each is { Name: not MemberPod.Container, Ready: false })
        ?? pod.Status.InitContainerStatuses?.FirstOrDefault(each => !each.Ready && IsNativeSidecar(pod, each));

    private static DateTimeOffset? ReadySince(V1Pod pod)
    {
        V1PodCondition? ready = pod.Status.Conditions?.FirstOrDefault(condition => condition.Type == "Ready");
        return ready?.Status == "True" ? TimeOf(ready.LastTransitionTime ?? pod.CreationTimestamp()) : null;
    }

    private static (PodProblem Problem, string Text) ProblemOf(V1Pod pod)
    {
        V1PodCondition? scheduled =
            pod.Status.Conditions?.FirstOrDefault(condition => condition is { Type: "PodScheduled", Status: "False" });
        if (scheduled is not null)
            return (PodProblem.Unschedulable, $"it cannot be scheduled: {scheduled.Message}");

        if (pod.Status.InitContainerStatuses?.FirstOrDefault(step => !step.Ready && HasFailed(step)) is { } step)
            return (PodProblem.InitFailing, InitText(step));

        V1ContainerStatus? container = NodeOf(pod);
        V1ContainerStateTerminated? ended = container?.State?.Terminated ?? container?.LastState?.Terminated;
        return container?.State?.Waiting?.Reason switch
        {
            _ when PullError.Of(pod, container) is { } unpulled => (PodProblem.ImageMissing, unpulled),
            "CreateContainerConfigError" or "CreateContainerError" =>
                (PodProblem.ImageMissing, $"its container cannot be created: {container.State.Waiting.Message}"),
            "CrashLoopBackOff" or null when ended?.Reason == "OOMKilled" && container?.State?.Running is null =>
                (PodProblem.OutOfMemory, "it ran out of memory; check the memory limit in spec.resources"),
            "CrashLoopBackOff" => (PodProblem.Crashing, CrashText("it", ended)),
            _ when container is { Ready: false, State.Running: null } && !AwaitsStart(container) &&
                ended is { ExitCode: not 0 } => (PodProblem.Crashing, CrashText("it", ended)),
            _ => (PodProblem.None, PullError.Of(pod) ??
                (UnreadySidecarOf(pod) is { } sidecar ? $"its sidecar {sidecar.Name} is not ready" : "")),
        };
    }

    /// <summary>Whether an init container cannot be created, or has failed and not yet succeeded. It still counts as
    /// failed during a retry, so that the status does not flap.</summary>
    private static bool HasFailed(V1ContainerStatus step) =>
        step.State?.Waiting?.Reason is "CreateContainerConfigError" or "CreateContainerError" or "CrashLoopBackOff" ||
        EndOf(step) is { ExitCode: not 0 };

    private static string InitText(V1ContainerStatus step) =>
        step.State?.Waiting is { Reason: "CreateContainerConfigError" or "CreateContainerError" } waiting
            ? $"its init container {step.Name} cannot be created: {waiting.Message}"
            : CrashText($"its init container {step.Name}", EndOf(step));

    private static V1ContainerStateTerminated? EndOf(V1ContainerStatus step) =>
        step.State?.Terminated ?? step.LastState?.Terminated;

    private static string CrashText(string subject, V1ContainerStateTerminated? ended)
    {
        string code = (ended?.ExitCode ?? 0).ToString(CultureInfo.InvariantCulture);
        string error = ContainerError.Of(ended?.Message);
        return $"{subject} exited with code {code}" + (error.Length == 0 ? "; see its log" : $": {error}");
    }

    internal static long BytesOf(IDictionary<string, ResourceQuantity>? amounts, string resource = "storage") =>
        amounts is not null && amounts.TryGetValue(resource, out ResourceQuantity? amount) ? amount.RoundUp() : 0;

    internal static DateTimeOffset TimeOf(DateTime? time) =>
        time is { } given
            ? new DateTimeOffset(DateTime.SpecifyKind(given, DateTimeKind.Utc))
            : DateTimeOffset.UnixEpoch;
}
