using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Simulates the scheduler, kubelets and provisioner for <see cref="MemoryApi"/>. Pods run on their volume's
/// node, and claims get the requested size.</summary>
public sealed class SimulatedKubelet(MemoryApi api, SimulatedMembers members, TimeProvider clock)
{
    private const string Zone = "topology.kubernetes.io/zone";

    private readonly Dictionary<string, string> _mountedBy = []; // claims waiting for a remount
    private readonly HashSet<string> _started = []; // UIDs of pods

    /// <summary>Images, Secrets and ConfigMaps that are gone. A pod that has started keeps running without them.
    /// </summary>
    public HashSet<string> Vanished { get; } = [];

    /// <summary>Images that cannot be fetched.</summary>
    public HashSet<string> BadImages { get; } = [];

    /// <summary>What keeps a pod with these settings from running.</summary>
    public Func<V1PodSpec, PodProblem> ProblemOf { get; set; } = Mistakes.ProblemOf;

    /// <summary>If set, every sidecar waits for this reason.</summary>
    public V1ContainerStateWaiting? SidecarWait { get; set; }

    /// <summary>How often a waiting sidecar has been restarted, and how long it ran the last time.</summary>
    public (int Count, TimeSpan LastRun) SidecarRestarts { get; set; }

    /// <summary>If set, it places the pods.</summary>
    public SimulatedNodes? Nodes { get; set; }

    /// <summary>Members whose pods do not run, and why.</summary>
    public Dictionary<string, PodProblem> Problems { get; } = [];

    /// <summary>The nodes on which members run, whatever their pods ask for.</summary>
    public Dictionary<string, string> Placements { get; } = [];

    /// <summary>The minimum volume size per member. Below it, the member or its init container fails.</summary>
    public Dictionary<string, long> RoomNeeded { get; } = [];

    /// <summary>Whether a file system grows only on a remount.</summary>
    public bool GrowsOnMountOnly { get; set; }

    /// <summary>Names of pods and claims that are left exactly as they are.</summary>
    public HashSet<string> Frozen { get; } = [];

    /// <summary>The last log entry that an inspection finds on a member's volume.</summary>
    public Dictionary<string, (int Term, int Index)> LastEntries { get; } = [];

    /// <summary>Whether the image has the command that inspects a volume.</summary>
    public bool CanInspect { get; set; } = true;

    public bool EvictsChecks { get; set; }

    /// <summary>Takes down the node of a member: its pod turns unready and never ends.</summary>
    public void LoseNodeOf(string member)
    {
        var down = new V1NodeCondition
        {
            Type = "Ready",
            Status = "Unknown",
            LastTransitionTime = clock.GetUtcNow().UtcDateTime,
        };
        api.Add(new V1Node { Metadata = new() { Name = $"node-{member}" }, Status = new() { Conditions = [down] } });
        Frozen.Add(member);
        api.Change<V1Pod>(member, pod =>
        {
            pod.Spec.NodeName = $"node-{member}";
            pod.Status.Conditions = [Condition("Ready", isTrue: false, since: null)];
        });
    }

    /// <summary>Advances all pods and claims by one step.</summary>
    public void Tick()
    {
        Nodes?.Tick();
        RunChecks();
        foreach (V1Pod pod in api.All<V1Pod>().Where(pod => !Frozen.Contains(pod.Name())))
        {
            bool isPending = pod.DeletionTimestamp() is null && Nodes?.Schedule(pod) == false;
            if (isPending || Nodes?.IsOff(pod.Spec.NodeName) == true)
                continue;
            if (pod.DeletionTimestamp() is not null)
                api.Remove<V1Pod>(pod.Name());
            else if (pod.GetAnnotation(Kv.Operator.Api.Names.Inspects) is not null)
                Inspect(pod.Name());
            else if (pod.GetAnnotation(Kv.Operator.Api.Names.ClusterUid) is not null)
                Run(pod);
        }

        foreach (V1PersistentVolumeClaim claim in api.All<V1PersistentVolumeClaim>())
        {
            V1Pod? user = api.All<V1Pod>().FirstOrDefault(pod => $"data-{pod.Name()}" == claim.Name());
            if (claim.DeletionTimestamp() is not null && user is null)
                api.Remove<V1PersistentVolumeClaim>(claim.Name());
            else if (!Frozen.Contains(claim.Name()))
                Provide(claim, user);
        }
    }

    /// <summary>Runs the Jobs that check an image and its flags, and removes their pods with them.</summary>
    private void RunChecks()
    {
        const string Prefix = "demo-flags-";
        foreach (V1Pod pod in api.All<V1Pod>().Where(pod => pod.Name().StartsWith(Prefix, StringComparison.Ordinal)))
            api.Remove<V1Pod>(pod.Name());
        foreach (V1Job job in api.All<V1Job>().Where(job => job.Name().StartsWith(Prefix, StringComparison.Ordinal)))
        {
            string image = job.Spec.Template.Spec.Containers[0].Image;
            bool isMissing = BadImages.Contains(image) || Vanished.Contains(image);
            V1ContainerStatus status =
                Container(image, isMissing ? PodProblem.ImageMissing : ProblemOf(job.Spec.Template.Spec));
            if (status.Ready)
                status.State = new() { Terminated = new() };
            api.Add(new V1Pod
            {
                Metadata = new V1ObjectMeta
                {
                    Name = job.Name(),
                    NamespaceProperty = "default",
                    Labels = job.Labels(),
                    OwnerReferences = [job.MakeOwnerReference()],
                },
                Spec = job.Spec.Template.Spec,
                Status = new V1PodStatus
                {
                    ContainerStatuses = [status],
                    Conditions = EvictsChecks ? [new() { Type = "DisruptionTarget", Status = "True" }] : null,
                },
            });
        }
    }

    private void Inspect(string member) => api.Change<V1Pod>(member, pod =>
    {
        if (pod.Status.Phase is null or "Pending")
        {
            pod.Status.Phase = "Running"; // The operator sees it before it has a result.
            return;
        }

        V1ContainerStateTerminated ended = CanInspect
            ? new() { Message = members.Inspect(member, LastEntries.GetValueOrDefault(member)) }
            : new() { ExitCode = 2, Message = "'data' is not a valid flag" };
        pod.Status.Phase = CanInspect ? "Succeeded" : "Running";
        pod.Status.ContainerStatuses = [new() { Name = "kv-node", State = new() { Terminated = ended } }];
    });

    private void Run(V1Pod pod)
    {
        V1PersistentVolumeClaim? claim =
            api.All<V1PersistentVolumeClaim>().FirstOrDefault(claim => claim.Name() == $"data-{pod.Name()}");
        if (claim is null)
            return;

        string image = pod.Spec.Containers![0].Image!;
        PodProblem problem = BadImages.Contains(image) ? PodProblem.ImageMissing
            : Nodes?.IsBooting(pod.Spec.NodeName) == true ? PodProblem.Crashing
            : Problems.GetValueOrDefault(pod.Name(), ProblemOf(pod.Spec));
        if (problem == PodProblem.None && !_started.Contains(pod.Uid()))
            problem = FindVanished(pod);
        if (claim.Status.Capacity?["storage"].ToInt64() < RoomNeeded.GetValueOrDefault(pod.Name()))
            problem = pod.Spec.InitContainers is { Count: > 0 } ? PodProblem.InitFailing : PodProblem.Crashing;
        if (problem == PodProblem.InitFailing && pod.Spec.InitContainers is not { Count: > 0 })
            problem = PodProblem.None;
        if (problem == PodProblem.None && pod.Spec.InitContainers?.Any(IsHeldSidecar) == true)
            problem = PodProblem.NotStarting;
        if (problem == PodProblem.None && !members.Starts.Start(pod, claim))
            problem = PodProblem.Crashing;
        V1ContainerStatus[] sidecars =
        [
            .. pod.Spec.Containers.Skip(1).Where(_ => SidecarWait is not null).Select(each => new V1ContainerStatus
            {
                Name = each.Name,
                Image = each.Image,
                State = new() { Waiting = SidecarWait },
                RestartCount = SidecarRestarts.Count,
                LastState = SidecarRestarts.Count == 0 ? null : ExitAfter(SidecarRestarts.LastRun),
            }),
        ];
        bool runs = problem == PodProblem.None && sidecars.Length == 0;
        api.Change<V1Pod>(pod.Name(), changed =>
        {
            if (problem != PodProblem.Unschedulable)
            {
                changed.Spec.NodeName ??= Placements.GetValueOrDefault(pod.Name()) ?? Schedule(pod);
                changed.Status.PodIP = "10.0.0.1";
            }

            changed.Status.ContainerStatuses = [Container(image, problem), .. sidecars];
            if (Nodes?.IsBooting(pod.Spec.NodeName) == true)
                changed.Status.ContainerStatuses[0].RestartCount = 0;
            changed.Status.InitContainerStatuses =
                [.. (pod.Spec.InitContainers ?? []).Select(step => Step(step, problem))];
            V1PodCondition? ready = changed.Status.Conditions?.FirstOrDefault(each => each.Type == "Ready");
            DateTime? since = (ready?.Status == "True") == runs ? ready?.LastTransitionTime : null;
            changed.Status.Conditions =
            [
                Condition("Ready", runs, since),
                Condition("PodScheduled", problem != PodProblem.Unschedulable, since),
            ];
        });
    }

    private PodProblem FindVanished(V1Pod pod)
    {
        if (Vanished.Contains(pod.Spec.Containers[0].Image))
            return PodProblem.ImageMissing;
        string? missing = pod.Spec.Volumes.Select(volume => volume.Secret?.SecretName ?? volume.ConfigMap?.Name)
            .FirstOrDefault(name => name is not null && Vanished.Contains(name));
        if (missing is null)
        {
            _started.Add(pod.Uid());
            return PodProblem.None;
        }

        api.Add(new Corev1Event
        {
            Metadata = new() { Name = pod.Uid(), NamespaceProperty = "default" },
            InvolvedObject = new() { Uid = pod.Uid() },
            Reason = "FailedMount",
            Message = $"MountVolume.SetUp failed: object \"{missing}\" not found",
        });
        return PodProblem.NotStarting;
    }

    private V1PodCondition Condition(string type, bool isTrue, DateTime? since) => new()
    {
        Type = type,
        Status = isTrue ? "True" : "False",
        LastTransitionTime = since ?? clock.GetUtcNow().UtcDateTime,
    };

    private static V1ContainerStatus Container(string image, PodProblem problem) => new()
    {
        Name = "kv-node",
        Image = image,
        Ready = problem == PodProblem.None,
        RestartCount = problem is PodProblem.Crashing or PodProblem.OutOfMemory ? 6 : 0,
        State = problem switch
        {
            PodProblem.None => new V1ContainerState { Running = new V1ContainerStateRunning() },
            PodProblem.ImageMissing => Waiting("ImagePullBackOff"),
            PodProblem.Unschedulable => null,
            PodProblem.InitFailing => Waiting("PodInitializing"),
            PodProblem.NotStarting => Waiting("ContainerCreating"),
            _ => Waiting("CrashLoopBackOff"),
        },
        LastState = problem == PodProblem.OutOfMemory
            ? new V1ContainerState { Terminated = new V1ContainerStateTerminated { Reason = "OOMKilled" } }
            : null,
    };

    private static V1ContainerState ExitAfter(TimeSpan run) => new()
    {
        Terminated = new() { ExitCode = 1, StartedAt = DateTime.UnixEpoch, FinishedAt = DateTime.UnixEpoch + run },
    };

    private bool IsHeldSidecar(V1Container step) => step.RestartPolicy == "Always" && SidecarWait is not null;

    private V1ContainerStatus Step(V1Container step, PodProblem problem) => new()
    {
        Name = step.Name,
        State = IsHeldSidecar(step) ? new V1ContainerState { Waiting = SidecarWait }
            : problem == PodProblem.InitFailing ? Waiting("CrashLoopBackOff")
            : new V1ContainerState { Terminated = new V1ContainerStateTerminated { Reason = "Completed" } },
        LastState = problem == PodProblem.InitFailing
            ? new V1ContainerState
            {
                Terminated = new V1ContainerStateTerminated { ExitCode = 1, Message = "...\nError: it is damaged\n" },
            }
            : null,
    };

    private static V1ContainerState Waiting(string reason) =>
        new() { Waiting = new V1ContainerStateWaiting { Reason = reason } };

    /// <summary>The first node of the zone with the fewest pods; null where there are no nodes to choose from. Only
    /// NotIn is supported in a pod's node affinity.</summary>
    private string? Schedule(V1Pod placed)
    {
        V1NodeSelectorTerm? term =
            placed.Spec.Affinity?.NodeAffinity?.RequiredDuringSchedulingIgnoredDuringExecution?.NodeSelectorTerms[0];
        string?[] avoided =
            [.. (term?.MatchFields ?? []).Concat(term?.MatchExpressions ?? []).SelectMany(each => each.Values!)];
        int PodsIn(string? zone) => api.All<V1Pod>().Count(pod =>
            api.All<V1Node>().Any(node => node.Name() == pod.Spec.NodeName && node.GetLabel(Zone) == zone));
        return api.All<V1Node>().Where(node => node.Status?.Conditions is not [{ Status: "Unknown" }])
            .Where(node => !avoided.Contains(node.Name()) && !avoided.Contains(node.GetLabel(Zone)))
            .OrderBy(node => PodsIn(node.GetLabel(Zone)))
            .ThenBy(node => api.All<V1Pod>().Count(pod => pod.Spec.NodeName == node.Name()))
            .FirstOrDefault()?.Name();
    }

    private void Provide(V1PersistentVolumeClaim claim, V1Pod? user)
    {
        ResourceQuantity expected = claim.Spec.Resources!.Requests!["storage"];
        ResourceQuantity? has = claim.Status.Capacity?["storage"];
        if (has is not null && has.ToInt64() == expected.ToInt64())
            return;

        bool waits = has is not null && GrowsOnMountOnly && user is not null &&
            _mountedBy.GetValueOrDefault(claim.Uid(), user.Uid()) == user.Uid();
        if (waits)
            _mountedBy[claim.Uid()] = user!.Uid();
        else
            _mountedBy.Remove(claim.Uid());
        api.Change<V1PersistentVolumeClaim>(claim.Name(), changed =>
        {
            changed.Status.Phase = "Bound";
            if (!waits)
                changed.Status.Capacity = new Dictionary<string, ResourceQuantity> { ["storage"] = expected };
            changed.Status.Conditions = waits
                ? [new V1PersistentVolumeClaimCondition { Type = "FileSystemResizePending", Status = "True" }]
                : null;
        });
    }
}
