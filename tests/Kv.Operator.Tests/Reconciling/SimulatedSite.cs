using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Archives;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Operator.Reconciling;
using Kv.Operator.Sites;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Adds the controller of standbys and seals to a world. The archive is a list of the states that the members
/// have had, and a standby's volume holds a position in the other site's list.</summary>
internal sealed class SimulatedSite(Harness world, Harness other) : IStandbyClient
{
    private const string Pod = "demo-standby";

    private readonly List<StandbyStatus> _archive = [];
    private readonly Dictionary<string, int> _positions = [];
    private readonly HashSet<string> _promoted = [];

    /// <summary>How many states the bucket lets the standby read in one tick.</summary>
    public Func<int> Readable { get; set; } = () => 100;

    public Func<StandbyStatus, StandbyStatus?> Reports { get; set; } = status => status;

    /// <summary>The revision with which the last promotion began.</summary>
    public long? PromotedAt { get; private set; }

    private string? Claim => world.Api.All<V1Pod>().SingleOrDefault(pod => pod.Name() == Pod)?.Spec.Volumes
        .Single(each => each.Name == "data").PersistentVolumeClaim.ClaimName is { } name
            ? world.ClaimOf(name["data-".Length..])?.Uid()
            : null;

    public Task PassAsync(ClusterReconciler clusters, IClusterObjects cached, ISnapshotEvents events) =>
        new SiteReconciler(world.Api, cached, clusters, world.Members, this, events, new(), world.Clock)
            .ReconcileAsync("default", "demo", CancellationToken.None);

    public Task<StandbyStatus?> AskStandbyAsync(string address, CancellationToken cancellationToken) =>
        Task.FromResult(Reports(StateOn(Claim)));

    public void Tick()
    {
        CollectGarbage();
        if (world.Members.Serves())
        {
            _archive.Add(new StandbyStatus
            {
                State = StandbyState.Replaying,
                Timeline = 1,
                ClusterId = $"{world.Members.ClusterId:x}",
                Revision = world.Members.Revision,
                AsOf = world.Clock.GetUtcNow().UtcDateTime,
                Release = Releases.Current,
                Seal = world.Members.SealIds.Min,
            });
        }

        world.Archive!.IsReplaced = other.Archive!.Ran.Select(job => job.Spec.Template.Spec.Containers[0].Args)
            .Any(args => args[1] == "mark-replaced" && args.Contains($"--cluster-id={world.Members.ClusterId:x}"));
        if (Claim is { } claim && !_promoted.Contains(claim) && other.Site!._archive.Count - 1 is >= 0 and var last)
        {
            _positions[claim] = Math.Min(last, _positions.GetValueOrDefault(claim, last) + Readable());
            if (world.Api.All<V1Pod>().Any(pod => pod.Name() == Pod && pod.Status.PodIP is null))
                world.Api.Change<V1Pod>(Pod, pod => pod.Status.PodIP = "10.0.0.2");
        }

        foreach (V1Pod pod in world.Api.All<V1Pod>())
        {
            if (pod.Spec?.InitContainers is [{ Args: [_, "promote", ..] }])
                Promote(pod, world.ClaimOf(pod.Name())!);
        }
    }

    private StandbyStatus StateOn(string? claim) =>
        _positions.TryGetValue(claim ?? "", out int position) ? other.Site!._archive[position] : new StandbyStatus();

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
