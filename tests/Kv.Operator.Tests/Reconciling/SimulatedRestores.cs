using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs the Jobs of KvRestores and collects their garbage, and acts as the person who asks and confirms.
/// </summary>
public sealed class SimulatedRestores(Harness world)
{
    /// <summary>The revision of every snapshot and of every moment of the archive.</summary>
    public const long SourceRevision = 41;

    /// <summary>If set, Jobs fail with this error.</summary>
    public string? Failure { get; set; }

    /// <summary>If set, a Job that restores from the archive reports this, instead of a fixed moment.</summary>
    public string? Point { get; set; }

    /// <summary>If set, Jobs do not end.</summary>
    public bool AreSlow { get; set; }

    /// <summary>If set, each plan is confirmed as soon as it appears.</summary>
    public bool Confirms { get; set; }

    /// <summary>Every Job that has run.</summary>
    public List<V1Job> Ran { get; } = [];

    public static RestoreOrigin Daily => new() { Snapshot = new SnapshotOrigin { Name = "daily" } };

    public V1KvRestore this[string name] => world.Api.All<V1KvRestore>().Single(each => each.Name() == name);

    public static bool IsOfRestore(V1Job job) => job.OwnerReferences() is [{ Kind: "KvRestore" }];

    /// <summary>The revision with which a container would leave data that has this one.</summary>
    public static long RevisionAfter(V1Container container, long revision)
    {
        long floor = long.Parse(
            container.Env?.FirstOrDefault(each => each.Name == RevisionFloor.Variable)?.Value ?? "0",
            CultureInfo.InvariantCulture);
        string? bump = container.Args?.FirstOrDefault(each => each.StartsWith("--bump-", StringComparison.Ordinal));
        return floor > revision
            ? floor
            : revision + long.Parse(bump?.Split('=')[1] ?? "0", CultureInfo.InvariantCulture);
    }

    public void Ask(string name, RestoreOrigin from, string? confirm = null) => world.Api.Add(new V1KvRestore
    {
        Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = "default" },
        Spec = new KvRestoreSpec { Cluster = "demo", From = from, Confirm = confirm },
    });

    public void Confirm(string name) =>
        world.Api.Change<V1KvRestore>(name, restore => restore.Spec.Confirm = restore.Status.Plan!.Id);

    public Task UntilAsync(string name, RestorePhase phase) =>
        world.StepUntilAsync(() => this[name].Status.Phase == phase, stepsMax: 200);

    public void Tick()
    {
        IReadOnlyList<V1KvRestore> restores = world.Api.All<V1KvRestore>();
        foreach (V1KvRestore restore in restores)
        {
            if (Confirms && restore is { Spec.Confirm: null, Status.Phase: RestorePhase.AwaitingConfirmation })
                Confirm(restore.Name());
        }

        foreach (V1Job job in world.Api.All<V1Job>().Where(IsOfRestore))
        {
            if (!restores.Any(job.IsOwnedBy))
                world.Api.Remove<V1Job>(job.Name());
            else if (!AreSlow && !world.Api.All<V1Pod>().Any(pod => pod.IsOwnedBy(job)))
                Run(job);
        }

        foreach (V1Pod pod in world.Api.All<V1Pod>().Where(pod => pod.OwnerReferences() is [{ Kind: "Job" }]))
        {
            if (!world.Api.All<V1Job>().Any(pod.IsOwnedBy))
                world.Api.Remove<V1Pod>(pod.Name());
        }
    }

    private void Run(V1Job job)
    {
        V1PodSpec pod = job.Spec.Template.Spec!;
        string member =
            pod.Volumes!.Single(each => each.Name == "data").PersistentVolumeClaim!.ClaimName["data-".Length..];
        if (world.ClaimOf(member) is not { } claim)
            return;
        Ran.Add(job);
        bool inspects = pod.Containers![0].Args![0] == "data";
        if (Failure is null && !inspects)
            world.Members.Starts.Fill(claim, RevisionAfter(pod.Containers[0], SourceRevision));
        string message = Failure ?? (inspects
            ? world.Members.Inspect(member, world.Kubelet.LastEntries.GetValueOrDefault(member))
            : Point ?? $$"""{"timeline":1,"revision":{{SourceRevision}},"keys":7,"leases":2}""");
        var ended = new V1ContainerStateTerminated { ExitCode = Failure is null ? 0 : 1, Message = message };
        world.Api.Add(new V1Pod
        {
            Metadata = new V1ObjectMeta
            {
                Name = $"{job.Name()}-pod",
                NamespaceProperty = "default",
                Labels = job.Spec.Template.Metadata!.Labels,
                OwnerReferences = [job.MakeOwnerReference()],
            },
            Status = new V1PodStatus
            {
                ContainerStatuses = [new() { Name = SnapshotJob.Container, State = new() { Terminated = ended } }],
            },
        });
    }
}
