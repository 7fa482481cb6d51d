using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The time reaches the restoring container as a flag, which an earlier image cannot ignore.</summary>
[Quick]
public sealed class BucketAsOfTests
{
    private const string Time = "2026-01-31T12:00:00Z";
    private const string Flag = $"--bucket-as-of={Time}";

    [Fact]
    public async Task The_job_gets_the_time_and_the_plan_shows_it()
    {
        using Harness world = await Scenario.Named("replace").PrepareAsync();
        world.Archive = new SimulatedArchive(world);
        await world.SettleAsync();

        world.Restores.Ask("one", new RestoreOrigin { Archive = new(), BucketAsOf = Time });
        await world.Restores.UntilAsync("one", RestorePhase.AwaitingConfirmation);

        KvRestoreStatus status = world.Restores["one"].Status;
        Assert.Contains(Flag, Assert.Single(world.Restores.Ran).Spec.Template.Spec.Containers[0].Args);
        Assert.Equal(Time, status.Basis!.BucketAsOf);
        Assert.Contains($"Warning: The bucket was read as it was before {Time}.", status.Plan!.Summary, Ordinal);
    }

    [Fact]
    public async Task A_backup_on_a_volume_is_refused()
    {
        using Harness world = await Scenario.Named("replace").PrepareAsync();
        Disasters.AddSnapshot(world);

        world.Restores.Ask("one", new RestoreOrigin { Snapshot = new() { Name = "daily" }, BucketAsOf = Time });
        await world.Restores.UntilAsync("one", RestorePhase.Refused);

        Assert.Contains("has no versions", world.Restores["one"].Status.Message, Ordinal);
    }

    [Fact]
    public async Task A_new_cluster_whose_restore_fails_tries_again_when_the_time_is_added()
    {
        using var world = new Harness();
        new SnapshotHarness(world).AddSecret();
        world.Kubelet.Problems["demo-0"] = PodProblem.InitFailing;
        var source = new SnapshotSource { Archive = new() { Destination = SnapshotHarness.ToS3() } };
        world.Apply(new KvClusterSpec { Storage = { Size = "1Gi" }, Bootstrap = new() { FromSnapshot = source } });
        IList<string> Arguments() => world.Api.All<V1Pod>().Single().Spec.InitContainers[0].Args;
        await world.RunAsync(minutes: 1);
        Assert.DoesNotContain(Flag, Arguments());

        world.Change(cluster => cluster.Spec.Bootstrap!.FromSnapshot!.BucketAsOf = Time);
        await world.RunAsync(minutes: 1);

        Assert.Contains(Flag, Arguments());
    }
}
