using k8s.Models;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Sites;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Adds the controller of standbys and seals to a world. The archive is a list of the states that the members
/// have had, and a standby's volume holds a position in the other site's list.</summary>
internal sealed class SimulatedSite(Harness world, Harness other) : IStandbyClient
{
    private readonly List<StandbyStatus> _archive = [];
    private readonly Dictionary<string, int> _positions = [];
    private readonly HashSet<string> _promoted = [];

    /// <summary>How many states the bucket lets the standby read in one tick.</summary>
    public Func<int> Readable { get; set; } = () => 100;

    public Func<StandbyStatus, StandbyStatus?> Reports { get; set; } = status => status;

    /// <summary>The revision with which the last promotion began.</summary>
    public long? PromotedAt { get; private set; }

    /// <summary>Whether the marks that the site writes and reads stop no source, like the stored marks of 10.4.0.
    /// </summary>
    public bool DoMarksOnlyWarn { get; set; }

    /// <summary>Whether the scheduler finds a place for the trial pods.</summary>
    public bool HasPlaces { get; set; } = true;

    public bool IsArchiverStuck { get; set; }

    /// <summary>If false, the test itself tells the archiver of a mark.</summary>
    public bool ReadsMarks { get; init; } = true;

    public IEnumerable<V1Pod> Trials =>
        world.Api.All<V1Pod>().Where(pod => pod.GetLabel(StandbyPod.TrialLabel) is not null);

    /// <summary>The standby's pod, unless its node is down.</summary>
    public V1Pod? Pod => world.Api.All<V1Pod>().FirstOrDefault(
        pod => pod.GetLabel(StandbyPod.Label) == "demo" && !world.Kubelet.Frozen.Contains(pod.Name()));

    private string? Claim => Pod?.Spec.Volumes.Single(each => each.Name == "data").PersistentVolumeClaim.ClaimName
        is { } name
            ? world.ClaimOf(name["data-".Length..])?.Uid()
            : null;

    public Task PassAsync(ClusterReconciler clusters, IClusterObjects cached, ISnapshotEvents events) =>
        new SiteReconciler(world.Api, cached, clusters, world.Members, this, events, new(), world.Clock)
            .ReconcileAsync("default", "demo", CancellationToken.None);

    public Task<StandbyStatus?> AskStandbyAsync(string address, CancellationToken cancellationToken) =>
        Task.FromResult(Pod?.Status.PodIP == address ? Reports(StateOn(Claim)) : null);

    public void Tick()
    {
        CollectGarbage();
        ScheduleTrials();
        if (ReadsMarks)
            LookForMark();
        if (world.Members.Serves() && !IsArchiverStuck)
            Archive();
        if (Claim is { } claim && !_promoted.Contains(claim) && other.Site!._archive.Count - 1 is >= 0 and var last)
        {
            _positions[claim] = Math.Min(last, _positions.GetValueOrDefault(claim, last) + Readable());
            if (Pod is { Status.PodIP: null } starting)
                world.Api.Change<V1Pod>(starting.Name(), pod => pod.Status.PodIP = starting.Uid());
        }

        foreach (V1Pod pod in world.Api.All<V1Pod>())
        {
            if (pod.Spec?.InitContainers is [{ Args: [_, "promote", ..] }])
                Promote(pod, world.ClaimOf(pod.Name())!);
        }
    }

    private void Archive()
    {
        world.Archive!.Revision = world.Members.Revision;
        _archive.Add(new StandbyStatus
        {
            State = StandbyState.Replaying,
            Timeline = 1,
            ClusterId = $"{world.Members.ClusterId:x}",
            Revision = world.Members.Revision,
            AsOf = world.Clock.GetUtcNow().UtcDateTime,
            Release = Releases.Current,
            Seal = world.Members.SealIds.Min,
            Rights = EtcdUser.RightsOf(world.Api.All<V1KvUser>()),
        });
    }

    private void LookForMark()
    {
        V1Container? mark = other.Archive!.Ran.Select(job => job.Spec.Template.Spec.Containers[0]).FirstOrDefault(job =>
            job.Args[1] == "mark-replaced" && !job.Args.Contains("--dry-run") &&
            job.Args.Contains($"--cluster-id={world.Members.ClusterId:x}") && !other.Archive.Jobs.DoJobsFail);
        bool stops = !DoMarksOnlyWarn && !other.Site!.DoMarksOnlyWarn;
        world.Archive!.IsReplaced = mark is not null;
        world.Archive.ReplacedBy = stops ? mark?.Env.Single(each => each.Name == "KV_REPLACED_BY").Value : null;
    }

    private void ScheduleTrials()
    {
        foreach (V1Pod trial in Trials.Where(pod => pod.Spec.NodeName is null))
        {
            world.Api.Change<V1Pod>(trial.Name(), pod =>
            {
                pod.Spec.NodeName = HasPlaces ? "node" : null;
                pod.Status.Conditions =
                    HasPlaces ? null : [new() { Type = "PodScheduled", Status = "False", Message = "0/1 nodes fit" }];
            });
        }
    }

    private StandbyStatus StateOn(string? claim)
    {
        if (!_positions.TryGetValue(claim ?? "", out int position))
            return new StandbyStatus();
        return other.Site!._archive[position];
    }

    private void Promote(V1Pod pod, V1PersistentVolumeClaim claim)
    {
        // The standby's pod holds a lock.
        _ = Claim is null ? world.Kubelet.Frozen.Remove(pod.Name()) : world.Kubelet.Frozen.Add(pod.Name());
        if (Claim is not null || !_promoted.Add(claim.Uid()))
            return;
        (V1Container step, StandbyStatus data) = (pod.Spec.InitContainers[0], StateOn(claim.Uid()));
        Assert.True(step.Args.Contains("--force") || step.Args.Contains($"--seal={data.Seal}"), world.Tell());
        PromotedAt = SimulatedRestores.RevisionAfter(step, data.Revision!.Value);
        world.Members.Revision = 0;
        world.Members.Starts.Fill(claim, PromotedAt.Value);
        world.Members.Starts.SealsSuccessor = step.Env.Any(it => it.Name == "KV_PROMOTE_SEALED");
    }

    private void CollectGarbage()
    {
        bool IsOrphan(k8s.IKubernetesObject<V1ObjectMeta> each) => each.OwnerReferences() is [{ Kind: "KvCluster" }] &&
            (world.Cluster is not { } owner || !each.IsOwnedBy(owner)) && each.GetLabel(Names.Member) is null;
        foreach (V1Pod pod in world.Api.All<V1Pod>().Where(IsOrphan))
            world.Api.Remove<V1Pod>(pod.Name());
        foreach (V1Job job in world.Api.All<V1Job>().Where(IsOrphan))
            world.Api.Remove<V1Job>(job.Name());
    }
}
