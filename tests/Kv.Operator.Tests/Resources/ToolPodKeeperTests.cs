using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;
using Kv.Operator.Sites.Standbys;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Resources;

/// <summary>The rules for the long-lived tools.</summary>
[Quick]
public sealed class ToolPodKeeperTests : IDisposable
{
    private const string Archiver = "archiver";
    private const string Standby = "standby";

    private readonly SnapshotHarness _world = new();
    private string _member = "demo-7";

    public ToolPodKeeperTests()
    {
        _world.AddSecret();
        Change(spec => spec.Archive = new() { Destination = SnapshotHarness.ToS3() });
        Change(spec => spec.Standby = new() { Destination = SnapshotHarness.ToS3() });
    }

    private DateTime Now => _world.Clock.GetUtcNow().UtcDateTime;

    private ClusterLayout Layout => new(_world.Cluster, new OperatorDefaults());

    [Theory]
    [InlineData(Archiver, "NotAllowed")]
    [InlineData(Standby, "NotAllowed")]
    [InlineData(Archiver, "SecretMissing")]
    [InlineData(Standby, "SecretMissing")]
    public async Task A_working_pod_stays_while_its_successor_could_not_work(string tool, string reason)
    {
        V1Pod working = await StartAsync(tool);
        if (reason == "NotAllowed")
            _world.Api.Forbids = made => made is V1Pod ? "a policy forbids it" : null;
        else
            _world.Api.Remove<V1Secret>(_world.Api.All<V1Secret>().Single().Name());
        Relabel("new");

        KeptPod kept = await KeepAsync(tool);

        Assert.Equal(reason, kept.Problem?.Reason);
        Assert.Equal(working.Uid(), Assert.Single(Live()).Uid());
    }

    [Theory]
    [InlineData(Archiver)]
    [InlineData(Standby)]
    public async Task A_pod_on_a_silent_node_is_deleted(string tool)
    {
        V1Pod lost = await StartAsync(tool);
        _world.Api.Change<V1Pod>(lost.Name(), pod =>
            pod.Status.Conditions = [new() { Type = "Ready", Status = "False", LastTransitionTime = Now }]);
        await KeepAsync(tool);
        Assert.Equal(lost.Uid(), Assert.Single(Live()).Uid());

        _world.Clock.Advance(TimeSpan.FromMinutes(1));
        await KeepAsync(tool);

        Assert.DoesNotContain(Live(), pod => pod.Uid() == lost.Uid());
    }

    [Fact]
    public async Task A_standby_whose_node_is_gone_names_its_cure_and_can_start_on_a_new_volume()
    {
        V1Pod lost = await StartAsync(Standby);
        _world.Api.MarkDeleted<V1Pod>(lost.Name());
        _world.Clock.Advance(TimeSpan.FromMinutes(5));

        KeptPod waiting = await KeepAsync(Standby);
        Assert.Contains("delete pod demo-standby -n default --force", waiting.Problem?.Message, Ordinal);
        Assert.Empty(Live());

        _member = "demo-8";
        Assert.NotEqual(lost.Name(), (await StartAsync(Standby)).Name());
    }

    [Fact]
    public async Task The_last_archiver_that_worked_stays_until_a_successor_has_written()
    {
        V1Pod proven = await StartAsync(Archiver);
        Relabel("second");
        V1Pod second = await StartAsync(Archiver);
        Relabel("third");
        V1Pod third = await StartAsync(Archiver);
        Assert.DoesNotContain(Live(), pod => pod.Uid() == second.Uid());

        await ReportAsync(report: null);
        _world.Clock.Advance(TimeSpan.FromHours(1));
        await ReportAsync(new() { Problem = "access denied" });
        await ReportAsync(new() { Until = Now, HasWritten = false });
        Assert.Contains(Live(), pod => pod.Uid() == proven.Uid());

        await ReportAsync(new() { Until = Now, HasWritten = true });
        Assert.Equal(third.Uid(), Assert.Single(Live()).Uid());
    }

    [Fact]
    public async Task Two_archivers_do_not_go_on_because_the_operator_cannot_reach_the_new_one()
    {
        await StartAsync(Archiver);
        Relabel("new");
        V1Pod silent = await StartAsync(Archiver);

        _world.Clock.Advance(TimeSpan.FromMinutes(1));
        await ReportAsync(report: null);

        Assert.Equal(silent.Uid(), Assert.Single(Live()).Uid());
    }

    [Fact]
    public async Task A_standby_names_the_pod_of_another_owner_that_has_its_volume()
    {
        V1Pod orphan = await StartAsync(Standby);
        _world.Api.Change<V1Pod>(orphan.Name(), pod => pod.Metadata.OwnerReferences = null);

        Assert.Contains("belongs to another owner", (await KeepAsync(Standby)).Problem?.Message, Ordinal);
    }

    [Theory]
    [InlineData("3 Insufficient cpu", 1)]
    [InlineData("1 node(s) were unschedulable, 2 Insufficient cpu", 2)]
    public async Task An_archiver_gives_its_place_to_a_successor_that_needs_no_other(string cause, int pods)
    {
        await StartAsync(Archiver);
        Relabel("new");
        string successor = (await KeepAsync(Archiver)).Current!.Name();
        _world.Api.Change<V1Pod>(successor, pod =>
            pod.Status.Conditions = [new() { Type = "PodScheduled", Status = "False", Message = cause }]);

        _world.Clock.Advance(TimeSpan.FromMinutes(2));
        await KeepAsync(Archiver);

        Assert.Equal(pods, Live().Length);
        Assert.Contains(Live(), pod => pod.Name() == successor);
    }

    [Fact]
    public async Task Archivers_with_different_keys_never_overlap()
    {
        await StartAsync(Archiver);
        Change(spec => spec.Archive!.Destination!.Encryption = new() { Recipients = ["age1new"] });

        KeptPod kept = await KeepAsync(Archiver);

        Assert.Equal(kept.Current?.Uid(), Assert.Single(Live()).Uid());
    }

    [Fact]
    public async Task An_archiver_makes_room_for_its_successor_in_a_full_quota()
    {
        V1Pod old = await StartAsync(Archiver);
        _world.Api.Forbids = made => made is V1Pod && Live().Length > 0
            ? "exceeded quota: few, requested: pods=1, used: pods=4, limited: pods=4"
            : null;
        Relabel("new");

        await KeepAsync(Archiver);
        await KeepAsync(Archiver);

        Assert.NotEqual(old.Uid(), Assert.Single(Live()).Uid());
    }

    [Fact]
    public async Task The_archiver_of_a_paused_cluster_deletes_nothing()
    {
        IList<string> usual = (await StartAsync(Archiver)).Spec.Containers[0].Args;

        Change(spec => spec.Paused = true);

        Assert.Equal(["--keep-for=50000000m"], (await StartAsync(Archiver)).Spec.Containers[0].Args.Except(usual));
    }

    public void Dispose() => _world.Dispose();

    private void Change(Action<KvClusterSpec> change) =>
        _world.Api.Change<V1KvCluster>("demo", cluster => change(cluster.Spec));

    private void Relabel(string value) =>
        Change(spec => spec.PodMetadata = new() { Labels = new Dictionary<string, string> { ["version"] = value } });

    private V1Pod[] Live() => [.. _world.Api.All<V1Pod>().Where(pod => pod.DeletionTimestamp() is null)];

    private Task<KeptPod> KeepAsync(string tool) => tool == Archiver
        ? new ArchiverKeeper(_world.Api, _world.Clock).KeepAsync(Layout, CancellationToken.None)
        : new StandbyKeeper(_world.Api, _world.Clock).KeepAsync(Layout, _member, CancellationToken.None);

    private async Task ReportAsync(ArchiverReport? report) => await new ArchiverKeeper(_world.Api, _world.Clock)
        .RetirePredecessorAsync(await KeepAsync(Archiver), report, CancellationToken.None);

    private async Task<V1Pod> StartAsync(string tool)
    {
        _world.Clock.Advance(TimeSpan.FromSeconds(1));
        V1Pod? created = (await KeepAsync(tool)).Current;
        Assert.NotNull(created);
        _world.Api.Change<V1Pod>(created.Name(), pod => pod.Status = new V1PodStatus
        {
            PodIP = "10.0.0.1",
            ContainerStatuses =
                [new() { Name = tool, Ready = true, State = new() { Running = new() { StartedAt = Now } } }],
        });
        return created;
    }
}
