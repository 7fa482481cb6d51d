using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Sandbox.Client;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Stands in for the scheduler, the kubelets and the controllers of volumes and Jobs. It starts no process:
/// claims are bound, pods run and Jobs succeed as soon as they appear.</summary>
internal sealed class FleetKubelet(IKubernetesClient client, SandboxClient raw)
{
    private const int ParallelMax = 8;

    /// <summary>Runs until it is cancelled, or until a request fails.</summary>
    public Task RunAsync(CancellationToken token) => Task.WhenAny(
        FollowAsync<V1PersistentVolumeClaim>(BindAsync, token),
        FollowAsync<V1Pod>(RunPodAsync, token),
        FollowAsync<V1Job>(FinishAsync, token)).Unwrap();

    private static string ResultOf(IList<string> command) => command[1] switch
    {
        "take" => $$"""{"revision":1,"size":20512,"sha256":"{{new string('a', 64)}}","verified":true}""",
        "verify" => """{"timeline":1,"revision":1}""",
        "latest" => """{"count":0}""",
        _ => "{}",
    };

    private async Task FollowAsync<T>(Func<WatchEventType, T, Task> handle, CancellationToken token)
        where T : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ParallelMax, CancellationToken = token };
        while (true)
        {
            await Parallel.ForEachAsync(client.WatchAsync<T>(new WatchOptions(), token), parallel, async (change, _) =>
            {
                try
                {
                    await handle(change.Type, change.Entity);
                }
                catch (KubernetesException exception)
                    when (exception.IsNotFound || exception.IsConflict || exception.IsAlreadyExists)
                {
                    // The object has changed since this event, and another event follows.
                }
            });
        }
    }

    private async Task BindAsync(WatchEventType change, V1PersistentVolumeClaim claim)
    {
        if (change == WatchEventType.Added && claim.Status.Phase != "Bound")
        {
            await SetStatusAsync(
                claim, new V1PersistentVolumeClaimStatus { Phase = "Bound", Capacity = claim.Spec.Resources.Requests });
        }
    }

    private async Task RunPodAsync(WatchEventType change, V1Pod pod)
    {
        if (change == WatchEventType.Modified && pod.DeletionTimestamp() is not null)
        {
            var atOnce = new V1DeleteOptions { GracePeriodSeconds = 0, Preconditions = new() { Uid = pod.Uid() } };
            await client.DeleteAsync<V1Pod>(pod.Name(), pod.Namespace(), atOnce);
        }

        if (change != WatchEventType.Added || pod.Spec.NodeName is not null)
            return;
        var names = FleetNames.Of(pod.Name());
        bool isArchiver = pod.GetLabel(ArchiverPod.Label) is not null;
        int place = isArchiver ? 0 : int.Parse(pod.Name().Split('-')[^1], provider: null);
        await raw.CreateAsync($"{ObjectPath.Core("pods", pod.Namespace(), pod.Name())}/binding", new JsonObject
        {
            ["apiVersion"] = "v1",
            ["kind"] = "Binding",
            ["metadata"] = new JsonObject { ["name"] = pod.Name() },
            ["target"] = new JsonObject { ["kind"] = "Node", ["name"] = names.NodeOf(place) },
        });
        await SetStatusAsync(pod, RunningAt($"{(isArchiver ? names.Archiver : FleetMembers.MemberAddress)}", pod));
    }

    /// <summary>Has the fields that a kubelet writes, because the operator caches them.</summary>
    private static V1PodStatus RunningAt(string address, V1Pod pod)
    {
        DateTime since = DateTime.UtcNow.AddMinutes(-1);
        string[] conditions = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"];
        V1PodCondition IsTrue(string type) => new() { Type = type, Status = "True", LastTransitionTime = since };
        return new V1PodStatus
        {
            Phase = "Running",
            PodIP = address,
            PodIPs = [new() { Ip = address }],
            HostIP = "127.88.0.2",
            HostIPs = [new() { Ip = "127.88.0.2" }],
            QosClass = "Burstable",
            StartTime = since,
            Conditions = [.. conditions.Select(IsTrue)],
            ContainerStatuses =
            [
                .. pod.Spec.Containers.Select(container => new V1ContainerStatus
                {
                    Name = container.Name,
                    Image = container.Image,
                    ImageID = $"{container.Image}@sha256:{new string('b', 64)}",
                    ContainerID = $"containerd://{Guid.NewGuid():N}{Guid.NewGuid():N}",
                    Ready = true,
                    Started = true,
                    Resources = container.Resources,
                    State = new() { Running = new() { StartedAt = since } },
                }),
            ],
        };
    }

    private async Task FinishAsync(WatchEventType change, V1Job job)
    {
        if (change != WatchEventType.Added || job.Status.Conditions is not null)
            return;
        V1PodTemplateSpec template = job.Spec.Template;
        template.Spec.NodeName = FleetNames.NodeName(0);
        V1Pod pod = await client.CreateAsync(new V1Pod
        {
            Metadata = new()
            {
                GenerateName = $"{job.Name()}-",
                NamespaceProperty = job.Namespace(),
                Labels = template.Metadata.Labels,
                OwnerReferences = [job.MakeOwnerReference()],
            },
            Spec = template.Spec,
        });
        var ended = new V1ContainerStateTerminated { Message = ResultOf(template.Spec.Containers[0].Args) };
        await SetStatusAsync(pod, new V1PodStatus
        {
            Phase = "Succeeded",
            ContainerStatuses = [new() { Name = SnapshotJob.Container, State = new() { Terminated = ended } }],
        });
        await SetStatusAsync(job, new V1JobStatus { Conditions = [new() { Type = "Complete", Status = "True" }] });
    }

    private Task<T> SetStatusAsync<T, TStatus>(T entity, TStatus status)
        where T : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        var change = new JsonObject { ["status"] = KubernetesJson.SerializeToNode(status) };
        return client.PatchAsync<T>(
            entity.Name(),
            entity.Namespace(),
            new V1Patch(change, V1Patch.PatchType.MergePatch),
            new WriteOptions { Subresource = "status" });
    }
}
