using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Converts Kubernetes pods and claims to the planner's model. It makes no request.</summary>
public static class ObservedStateReader
{
    /// <summary>Converts a member's pod to the planner's model: which cluster owns it, which settings it runs with,
    /// where it is in its lifecycle, and what keeps it from running.</summary>
    /// <param name="clusterUid">The UID of the KvCluster. The pod counts as that cluster's own if it names this
    /// UID.</param>
    public static ObservedPod Read(V1Pod pod, string member, string clusterUid)
    {
        V1ResourceRequirements resources = ResourcesOf(pod);

        // When the operator creates a pod, it notes in annotations the hash of the pod's settings (Template), and the
        // member list with which a joining pod starts. Recovery is the number of the recovery from a lost quorum for
        // which the pod runs with --force-new-cluster, or 0.
        var observed = new ObservedPod(member, pod.Uid(), pod.ResourceVersion() ?? "")
        {
            IsOurs = pod.GetAnnotation(Names.ClusterUid) == clusterUid,
            Template = pod.GetAnnotation(Names.TemplateHash) ?? "",
            CreatedAt = TimeOf(pod.CreationTimestamp()),
            InitialCluster = pod.GetAnnotation(Names.InitialCluster) ?? "",
            Recovery = ParseNumber(pod.GetAnnotation(Names.Recovery)) ?? 0,
            IsOpenToClients = pod.GetLabel(Names.Serving) == "true",
            MemoryLimitBytes = BytesOf(resources.Limits, "memory"),
            MemoryRequestBytes = BytesOf(resources.Requests, "memory"),
            ClientPort = MemberPod.ModeOf(pod, TlsPort.Client),
            PeerPort = MemberPod.ModeOf(pod, TlsPort.Peer),
        };
        return AddProblems(AddLifecycle(observed, pod), pod);
    }

    public static ObservedVolume Read(V1PersistentVolumeClaim claim, ClusterLayout layout) =>
        RestoredObjectReader.Add(Read(claim, MemberOf(claim), layout.Uid), claim, layout);

    /// <summary>Returns the name of the member that a data claim belongs to, which is the claim's name without its
    /// prefix.</summary>
    internal static string MemberOf(V1PersistentVolumeClaim claim)
    {
        const string Prefix = "data-";
        return claim.Name().StartsWith(Prefix, StringComparison.Ordinal) ? claim.Name()[Prefix.Length..] : claim.Name();
    }

    /// <summary>Converts a member's data claim to the planner's model. A claim that names the UID of another KvCluster
    /// counts as left over from that cluster.</summary>
    /// <param name="clusterUid">The UID of the KvCluster. The claim counts as that cluster's own if it names this
    /// UID.</param>
    public static ObservedVolume Read(V1PersistentVolumeClaim claim, string member, string clusterUid)
    {
        string? owner = claim.GetAnnotation(Names.ClusterUid);
        var volume = new ObservedVolume(member, claim.Uid(), claim.ResourceVersion() ?? "")
        {
            IsOurs = owner == clusterUid,
            IsLeftOver = owner is not null && owner != clusterUid,
            IsTerminating = claim.DeletionTimestamp() is not null,
            IsLost = claim.Status.Phase == "Lost",
            StorageClass = claim.Spec.StorageClassName,
        };
        return AddOperatorNotes(AddSize(volume, claim), claim);
    }

    /// <summary>Adds where a pod is in its lifecycle: whether it has started, is ready, has restarted, is terminating
    /// or has ended.</summary>
    private static ObservedPod AddLifecycle(ObservedPod observed, V1Pod pod)
    {
        V1ContainerStatus? container = PodProblems.MemberContainerOf(pod);
        DateTimeOffset? readySince = ReadySince(pod);
        bool awaitsStart = readySince is null && PodProblems.AwaitsStart(container);
        return observed with
        {
            AwaitsStart = awaitsStart,
            StartedAt = FirstStartOf(container),
            ReadySince = readySince,
            ReadinessChangedAt = ReadinessOf(pod)?.LastTransitionTime is { } changedAt ? TimeOf(changedAt) : null,
            Crashes = container?.RestartCount ?? 0,
            IsTerminating = pod.DeletionTimestamp() is not null,
            IsFinished = pod.Status.Phase is "Failed" or "Succeeded",
        };
    }

    /// <summary>Adds what keeps a pod from running, and what kv-node has given as the reason for its last exit.
    /// </summary>
    private static ObservedPod AddProblems(ObservedPod observed, V1Pod pod)
    {
        V1ContainerStatus? container = PodProblems.MemberContainerOf(pod);
        (PodProblem problem, string text) = PodProblems.Find(pod);
        ExitReason exit = MemberExit.ReasonOf(PodProblems.LastExitOf(container));
        bool isRunning = container?.State?.Running is not null;
        bool isReady = observed.ReadySince is not null;
        SidecarProblem sidecar = isReady ? SidecarProblem.None : PodProblems.SidecarProblemOf(pod);
        bool hasExitedForBadData = exit is ExitReason.DatabaseDamaged or ExitReason.DataMissing;
        bool hasExitedForDamage = exit is ExitReason.DatabaseDamaged or ExitReason.LogDamaged or ExitReason.EntriesLost;
        return observed with
        {
            Problem = problem,
            Sidecar = sidecar,
            ProblemText = text,
            HasExternalProblem = !isReady && IsExternal(problem, exit, sidecar),
            LacksImage = PullError.IsShownBy(container?.State),
            ReportsBadData = hasExitedForBadData,
            HasDamagedFiles = hasExitedForDamage && !isRunning,
            LacksRoomToRepair = exit == ExitReason.NoRoomToRepair,
            HadFullDisk = exit == ExitReason.DiskFull,
        };
    }

    /// <summary>Whether a pod's problem has its cause outside kv-node and its data, for example in an image, a sidecar
    /// or a full disk.</summary>
    private static bool IsExternal(PodProblem problem, ExitReason exit, SidecarProblem sidecar)
    {
        bool cannotStart = problem is PodProblem.InitFailing or PodProblem.ImageMissing;
        bool blamesEnvironment = exit is ExitReason.Environment or ExitReason.DiskFull;
        return cannotStart || blamesEnvironment || sidecar != SidecarProblem.None;
    }

    /// <summary>Returns when a running container started; null if the container is not running or has been restarted.
    /// </summary>
    private static DateTimeOffset? FirstStartOf(V1ContainerStatus? container) =>
        container is { RestartCount: 0, State.Running.StartedAt: { } startedAt } ? TimeOf(startedAt) : null;

    /// <summary>Returns the time since which a pod has been ready; null if it is not ready.</summary>
    private static DateTimeOffset? ReadySince(V1Pod pod)
    {
        V1PodCondition? ready = ReadinessOf(pod);
        return ready?.Status == "True" ? TimeOf(ready.LastTransitionTime ?? pod.CreationTimestamp()) : null;
    }

    private static V1PodCondition? ReadinessOf(V1Pod pod) =>
        pod.Status.Conditions?.FirstOrDefault(condition => condition.Type == "Ready");

    private static V1ResourceRequirements ResourcesOf(V1Pod pod) =>
        pod.Spec.Containers?.FirstOrDefault(container => container.Name == MemberPod.Container)?.Resources
        ?? new V1ResourceRequirements();

    /// <summary>Adds a claim's requested and actual size, and the state of an expansion.</summary>
    private static ObservedVolume AddSize(ObservedVolume volume, V1PersistentVolumeClaim claim)
    {
        V1PersistentVolumeClaimCondition? pending = claim.Status.Conditions?.FirstOrDefault(condition =>
            condition is { Type: "FileSystemResizePending", Status: "True" });
        V1PersistentVolumeClaimCondition? error = claim.Status.Conditions?.FirstOrDefault(condition =>
            condition is { Type: "ControllerResizeError" or "NodeResizeError", Status: "True" });
        return volume with
        {
            RequestedBytes = BytesOf(claim.Spec.Resources?.Requests),
            CapacityBytes = BytesOf(claim.Status.Capacity),
            AwaitsRestart = pending is not null,
            ResizePendingSince = RecordConverter.ToTime(pending?.LastTransitionTime),
            ProblemText = error?.Message ?? "",
        };
    }

    /// <summary>Adds what the operator has noted in a claim's labels and annotations, above all which cluster's data
    /// the volume holds, and whether a member may still use that data.</summary>
    private static ObservedVolume AddOperatorNotes(ObservedVolume volume, V1PersistentVolumeClaim claim)
    {
        bool Has(string annotation) => claim.GetAnnotation(annotation) is not null;

        // FencedBy is the number of the restore that fenced the volume. Voters lists the members that voted when the
        // claim's KvCluster was deleted.
        return volume with
        {
            IsRetained = claim.GetLabel(Names.Retained) == "true",
            MarkedFor = RecordConverter.ParseId(claim.GetAnnotation(Names.InitializedFor)),
            IsResumed = Has(Names.Resumed),
            IsStale = Has(Names.Removed) || Has(Names.Fenced),
            FencedBy = ParseNumber(claim.GetAnnotation(Names.Fenced)),
            PreparedFor = claim.GetAnnotation(Names.PreparedFor),
            Replaces = claim.GetAnnotation(Names.Replaces),
            StandbyNote = claim.GetAnnotation(Names.Standby),
            Voters = claim.GetAnnotation(Names.Voters)?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [],
            HasDefaultMemory = claim.GetAnnotation(Names.DefaultMemory) == "true",
            RequestedClass = claim.GetAnnotation(Names.RequestedClass),
        };
    }

    private static int? ParseNumber(string? text)
    {
        return int.TryParse(text, CultureInfo.InvariantCulture, out int number) ? number : null;
    }

    internal static long BytesOf(IDictionary<string, ResourceQuantity>? amounts, string resource = "storage") =>
        amounts is not null && amounts.TryGetValue(resource, out ResourceQuantity? amount) ? amount.RoundUp() : 0;

    /// <summary>Converts a time from a Kubernetes object, which is always in UTC. A missing time becomes the Unix
    /// epoch.</summary>
    internal static DateTimeOffset TimeOf(DateTime? time) =>
        time is { } given
            ? new DateTimeOffset(DateTime.SpecifyKind(given, DateTimeKind.Utc))
            : DateTimeOffset.UnixEpoch;
}
