using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

/// <summary>Tests the plan under random failures, with an operator that reads stale state and can crash at any point.
/// <see cref="SimulatedCluster"/> checks the safety rules.</summary>
[Quick]
public sealed class PlanProperties
{
    private const int StormSteps = 150;
    private const int CalmStepsMax = 3000;

    [Theory]
    [Seeds(600)]
    public void The_cluster_converges_after_random_faults(int seed)
    {
        var random = new Random(seed);
        SimulatedCluster world = NewWorld(random);
        var storm = new Storm(world, random);
        var operation = new SimulatedOperator(world, random);
        for (int step = 0; step < StormSteps; step++)
        {
            if (random.Next(8) == 0)
                storm.Strike();
            operation.Step();
            world.Tick();
        }

        storm.End();
        operation.FailsNoMore();
        string last = "";
        int quiet = 0;
        for (int step = 0; step < CalmStepsMax && quiet < 20; step++)
        {
            ClusterAction action = operation.Step();
            last = action.ToString();
            quiet = action is ClusterAction.Nothing ? quiet + 1 : 0;
            world.Tick();
        }

        Assert.True(quiet >= 20, $"{last}\nThe last actions:\n{operation.History}");
        AssertIsAsWanted(world);
    }

    [Theory]
    [Seeds(150)]
    public void Deletion_completes_from_any_cluster_state(int seed)
    {
        var random = new Random(seed);
        SimulatedCluster world = NewWorld(random);
        world.Desired = world.Desired with { WhenDeleted = (VolumeRetentionPolicy)random.Next(2) };
        var storm = new Storm(world, random);
        var operation = new SimulatedOperator(world, random);
        int steps = random.Next(60);
        for (int step = 0; step < steps; step++)
        {
            if (random.Next(6) == 0)
                storm.Strike();
            operation.Step();
            world.Tick();
        }

        world.Desired = world.Desired with { IsDeleting = true };
        operation.FailsNoMore();
        bool hadFinalizer = world.HasFinalizer;
        for (int step = 0; step < 300 && world.HasFinalizer; step++)
        {
            operation.Step();
            world.Tick();
        }

        Assert.False(world.HasFinalizer);
        Assert.Empty(world.Pods);
        if (hadFinalizer)
        {
            Assert.All(world.Volumes.Values, volume => Assert.True(volume.IsRetained));
        }
    }

    [Theory]
    [Seeds(150)]
    public void A_lost_status_is_rebuilt_from_the_volumes(int seed)
    {
        var random = new Random(seed);
        SimulatedCluster world = NewWorld(random);
        var operation = new SimulatedOperator(world, random);
        int steps = random.Next(120);
        for (int step = 0; step < steps; step++)
        {
            operation.Step();
            world.Tick();
        }

        world.Record = new ClusterRecord();
        operation.FailsNoMore();
        int quiet = 0;
        for (int step = 0; step < CalmStepsMax && quiet < 20; step++)
        {
            quiet = operation.Step() is ClusterAction.Nothing ? quiet + 1 : 0;
            world.Tick();
        }

        Assert.True(quiet >= 20, operation.History);
        AssertIsAsWanted(world);
    }

    internal static SimulatedCluster NewWorld(Random random) => new(random)
    {
        Desired = new DesiredCluster
        {
            Name = "demo",
            Namespace = "default",
            Template = "t0",
            Replicas = random.Next(1, 6),
            VolumeBytes = 1,
            QuotaBytes = 10_000,
            WhenScaled = (VolumeRetentionPolicy)random.Next(2),
        },
    };

    internal static void AssertIsAsWanted(SimulatedCluster world)
    {
        Assert.Equal(world.Desired.Replicas, world.Config.Count);
        Assert.All(world.Config, entry => Assert.False(entry.IsLearner));
        Assert.All(world.Config, entry => Assert.True(world.IsUp(entry.Member)));
        Assert.Equal(world.Config.Count, world.Pods.Count);
        Assert.All(world.Pods.Values, pod => Assert.Equal(world.Desired.Template, pod.Template));
        Assert.All(world.Pods.Values, pod => Assert.True(pod.IsOpen));
        SimulatedVolume[] volumes = [.. world.Volumes.Values.Where(volume => !volume.IsRetained)];
        Assert.Equal(world.Config.Count, volumes.Length);
        Assert.All(volumes, volume => Assert.True(volume.Capacity >= world.Desired.VolumeBytes));
        Assert.Empty(world.Alarms);
        Assert.All(world.Record.Members, member => Assert.Equal(MemberPhase.Ready, member.Phase));
    }
}
