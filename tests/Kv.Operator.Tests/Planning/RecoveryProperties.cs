using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

/// <summary>Tests recovery from a permanent loss of quorum, with an operator that reads stale state and can crash at
/// any point. <see cref="SimulatedCluster"/> checks that no old member can run once the recovered cluster starts.
/// </summary>
[Quick]
public sealed class RecoveryProperties
{
    private const int StepsMax = 3000;

    [Theory]
    [Seeds(400)]
    public void A_lost_quorum_is_recovered_only_on_request(int seed)
    {
        var random = new Random(seed);
        SimulatedCluster world = PlanProperties.NewWorld(random);
        Settle(world, new SimulatedOperator(world, random));
        var operation = new SimulatedOperator(world, random);
        MemberEntry[] before = [.. world.Config];
        ulong clusterId = world.Record.ClusterId;
        MemberEntry[] left = LoseQuorum(world, random);

        Run(world, operation);

        Assert.Equal(before.Select(entry => entry.Id), world.Config.Select(entry => entry.Id));
        Assert.DoesNotContain(world.Volumes.Values, volume => volume.IsRetained);

        // StormTests has the restores from a backup, which need no survivor.
        if (left.Length == 0)
            return;
        string survivor = left[random.Next(left.Length)].Member;
        Confirm(world, survivor);
        Run(world, operation);
        Settle(world, operation);

        PlanProperties.AssertIsAsWanted(world);
        Assert.Null(world.Record.Recovery);
        Assert.Equal(1, world.Record.LastRecovery!.Number);
        Assert.Equal(clusterId, world.Record.ClusterId);
        Assert.Contains(world.Config, entry => before.Any(old => old.Id == entry.Id));
        Assert.Equal(survivor, world.Config[0].Member);
    }

    [Theory]
    [Seeds(100)]
    public void A_quorum_that_comes_back_needs_no_recovery_and_none_is_made(int seed)
    {
        var random = new Random(seed);
        SimulatedCluster world = PlanProperties.NewWorld(random);
        Settle(world, new SimulatedOperator(world, random));
        var operation = new SimulatedOperator(world, random);
        ulong[] before = [.. world.Config.Select(entry => entry.Id)];
        foreach (MemberEntry entry in world.Config)
            world.Silence(entry.Member, TimeSpan.FromSeconds(random.Next(20, 200)));

        // Pods that run but are unreachable for the operator may still form a quorum.
        Confirm(world, world.Config[0].Member);
        Run(world, operation);
        world.EndSilence();
        world.Restores = [];
        Settle(world, operation);

        PlanProperties.AssertIsAsWanted(world);
        Assert.Null(world.Record.LastRecovery);
        Assert.Equal(before, world.Config.Select(entry => entry.Id));
    }

    private static void Confirm(SimulatedCluster world, string survivor)
    {
        var recovery = new RecoveryRecord("kvr/one", 1) { Member = survivor, RestoreUid = "r" };
        world.Restores = [new ObservedRestore(recovery, world.Record.ClusterId) { NeedsQuorumLoss = true }];
    }

    private static void Run(SimulatedCluster world, SimulatedOperator operation)
    {
        for (int step = 0; step < 60; step++)
        {
            operation.Step();
            world.Tick();
        }
    }

    /// <summary>Destroys the volumes or data of enough members to lose quorum.</summary>
    private static MemberEntry[] LoseQuorum(SimulatedCluster world, Random random)
    {
        MemberEntry[] members = [.. world.Config];
        random.Shuffle(members);
        int losses = random.Next(members.Length - (members.Length / 2), members.Length + 1);
        foreach (MemberEntry victim in members.Take(losses))
        {
            SimulatedPod pod = world.Pods[victim.Member];
            if (random.Next(2) == 0)
            {
                world.Volumes[victim.Member].IsTerminating = true;
                world.Stop(pod);
            }
            else
            {
                world.Volumes[victim.Member].Store!.IsBroken = true;
                world.Crash(pod, "broken data");
            }
        }

        return members[losses..];
    }

    private static void Settle(SimulatedCluster world, SimulatedOperator operation)
    {
        operation.FailsNoMore();
        int quiet = 0;
        for (int step = 0; step < StepsMax && quiet < 20; step++)
        {
            quiet = operation.Step() is ClusterAction.Nothing ? quiet + 1 : 0;
            world.Tick();
        }

        Assert.True(quiet >= 20, operation.History);
    }
}
