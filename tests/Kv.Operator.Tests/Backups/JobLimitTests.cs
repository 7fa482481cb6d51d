using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

[Quick]
public sealed class JobLimitTests : IDisposable
{
    private readonly SnapshotHarness _world = new() { CannotStart = _ => true };

    public JobLimitTests()
    {
        _world.AddSecret();
        _world.AddSnapshot(SnapshotHarness.ToS3());
    }

    [Theory]
    [InlineData(null, null, 3600 + (7 * 86_400))]
    [InlineData("3.7.1", null, 3600 + (7 * 86_400))]
    [InlineData("latest", null, 3600 + (7 * 86_400))]
    [InlineData(null, "90m", 5400 + 5400)]
    public async Task The_deadline_allows_for_the_start_and_then_for_the_run(string? tag, string? given, long seconds)
    {
        tag ??= Releases.Current;
        _world.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.Spec.Deadline = given);
        _world.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Status.Image, cluster.Status.Members![0].DbSize) = ($"kv-node:{tag}", 8L << 30));

        await _world.StepAsync();

        Assert.Equal(seconds, _world.Api.All<V1Job>().Single().Spec.ActiveDeadlineSeconds);
    }

    [Theory]
    [InlineData("10.6.0", "10Gi", "2Gi")]
    [InlineData("10.6.0", "1Gi", "1Gi")]
    [InlineData("3.7.1", "10Gi", "2Gi")]
    public async Task A_streamed_snapshot_gets_less_memory_than_a_large_member(string tag, string member, string job)
    {
        Dictionary<string, ResourceQuantity> limits = new() { ["memory"] = member };
        _world.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Status.Image, cluster.Spec.Resources) = ($"kv-node:{tag}", new() { Limits = limits }));

        Assert.Equal(job, $"{(await ResourcesAsync()).Limits["memory"]}");
    }

    [Theory]
    [InlineData("ephemeral-storage", true)]
    [InlineData("memory", false)]
    public async Task Scratch_space_is_requested_only_if_the_nodes_offer_it(string offered, bool isRequested)
    {
        Dictionary<string, ResourceQuantity> room = new() { [offered] = "50Gi" };
        _world.Api.Add(new V1Node { Metadata = new() { Name = "a" }, Status = new() { Allocatable = room } });
        _world.Api.Change<V1KvCluster>("demo", cluster =>
            (cluster.Status.Image, cluster.Status.Members![0].DbSize) = ("kv-node:10.5.0", 8L << 30));

        Assert.Equal(isRequested, (await ResourcesAsync()).Requests.ContainsKey("ephemeral-storage"));
    }

    [Fact]
    public async Task A_job_that_does_not_start_ends_after_an_hour_with_the_cause()
    {
        await _world.StepAsync();

        Assert.Equal("Running", await PhaseAfterAsync(minutes: 58));
        Assert.Equal("Failed", await PhaseAfterAsync(minutes: 2));
        Assert.Contains("CreateContainerError", _world.Only.Status.Message, StringComparison.Ordinal);
        Assert.Empty(_world.Api.All<V1Job>());
    }

    [Fact]
    public async Task A_job_that_runs_is_left_alone_until_an_hour_after_its_pod_is_lost()
    {
        await _world.StepAsync();
        string pod = _world.Api.All<V1Pod>().Single().Name();
        _world.Api.Change<V1Pod>(pod, each => each.Status.ContainerStatuses[0].State = new() { Running = new() });
        Assert.Equal("Running", await PhaseAfterAsync(minutes: 600));

        _world.Api.MarkDeleted<V1Pod>(pod);

        Assert.Equal("Running", await PhaseAfterAsync(minutes: 58));
        Assert.Equal("Failed", await PhaseAfterAsync(minutes: 3));
    }

    [Fact]
    public async Task The_deadline_of_the_user_counts_from_the_start_of_the_container()
    {
        _world.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.Spec.Deadline = "10m");
        await _world.StepAsync();
        Assert.Equal("Running", await PhaseAfterAsync(minutes: 8));
        _world.StartContainers();

        Assert.Equal("Running", await PhaseAfterAsync(minutes: 9));
        Assert.Equal("Failed", await PhaseAfterAsync(minutes: 1));
        Assert.Equal("DeadlineExceeded", SnapshotReport.ReasonOf(_world.Only));
        Assert.Contains("did not finish within 600 seconds", _world.Only.Status.Message, StringComparison.Ordinal);
        Assert.Empty(_world.Api.All<V1Job>());
    }

    [Fact]
    public async Task An_old_job_survives_the_time_between_a_drain_and_its_next_pod()
    {
        await _world.StepAsync();
        V1Job job = _world.Api.All<V1Job>().Single();
        _world.Clock.Advance(TimeSpan.FromHours(2));

        V1JobCondition? failure = await new JobRunner(_world.Api, _world.Clock)
            .FailIfIdleAsync(job, JobResult.Of([], job, []), JobDeadline.IdleMax, CancellationToken.None);

        Assert.Null(failure);
        Assert.Single(_world.Api.All<V1Job>());
    }

    public void Dispose() => _world.Dispose();

    private async Task<V1ResourceRequirements> ResourcesAsync()
    {
        await _world.StepAsync();
        return _world.Api.All<V1Job>().Single().Spec.Template.Spec.Containers[0].Resources;
    }

    private async Task<string?> PhaseAfterAsync(int minutes)
    {
        _world.Clock.Advance(TimeSpan.FromMinutes(minutes));
        await _world.StepAsync(2);
        return _world.Only.Status.Phase;
    }
}
