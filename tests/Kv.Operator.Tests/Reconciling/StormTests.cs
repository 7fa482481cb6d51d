using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs cluster lifecycles with failing calls, stale caches, broken watches, operator crashes, and a former
/// leader that still acts.</summary>
[Quick]
public sealed class StormTests
{
    private const int StepsMax = 6000;

    [Theory]
    [Seeds(10, Few = 1)]
    public async Task Every_change_completes_under_random_faults(int seed)
    {
        foreach (Scenario scenario in Scenario.All)
        {
            var random = new Random(seed);
            using Harness harness = await scenario.PrepareAsync(isCacheBehind: true);
            harness.Members.AreViewsLate = true;
            harness.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(5, 25));

            // The faults can delay a pod for minutes. A restore then rightly gives up, as RestoreTests checks.
            harness.Use(new PlanTimeouts { SwitchDeadline = TimeSpan.FromDays(1) });

            scenario.Change(harness);
            bool isOver = false;
            for (int step = 0; step < StepsMax && !isOver; step++)
            {
                await StepAsync(harness, random);
                isOver = scenario.IsOver(harness);
            }

            Assert.True(isOver, $"{scenario}: {harness.Tell()}");
            Assert.Equal(
                (scenario.Name, scenario.Adds, scenario.Removes),
                (scenario.Name, harness.CallFaultInjector.CountOf("add"), harness.CallFaultInjector.CountOf("remove")));
        }
    }

    /// <summary>Changes the spec again before the previous change has finished.</summary>
    [Theory]
    [Seeds(20, Few = 5)]
    public async Task Spec_changes_under_random_faults_converge_to_the_last_spec(int seed)
    {
        var random = new Random(seed);
        using var harness = new Harness(random.Next(1, 4), isCacheBehind: true);
        var omissions = new Omissions(harness, seed);
        if (seed % 2 == 0)
            harness.Change(cluster => Omissions.Close(cluster.Spec));
        harness.Members.AreViewsLate = true;
        for (int change = 0; change < 6; change++)
        {
            harness.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(0, 25));
            int steps = random.Next(5, 120);
            for (int step = 0; step < steps; step++)
                await StepAsync(harness, random);
            omissions.Strike();
            ChangeMind(harness, random, change);
        }

        harness.CallFaultInjector.Strike = null;
        (harness.Cache.IsCut, harness.Cache.Lag) = (false, 0);
        await harness.SettleAsync();

        Assert.Equal(harness.Cluster!.Spec.Replicas, harness.Members.VoterCount);
    }

    /// <summary><see cref="Omissions"/> checks each pod and policy that the operator writes.</summary>
    [Theory]
    [Seeds(40, Few = 6)]
    public async Task Omitted_fields_never_change_who_is_admitted(int seed)
    {
        var random = new Random(seed);
        using var harness = new Harness(isCacheBehind: true);
        var omissions = new Omissions(harness, seed);
        if (seed % 3 != 0)
            harness.Change(cluster => Omissions.Close(cluster.Spec));
        await harness.SettleAsync();
        for (int change = 0; change < 6; change++)
        {
            omissions.Strike();
            harness.Change(cluster => cluster.Spec.Options = new NodeOptions { MaxTxnOps = 10 + change });
            if (random.Next(3) == 0)
                harness.Change(cluster => cluster.Status = new KvClusterStatus());
            harness.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(0, 15));
            for (int steps = random.Next(5, 40); steps > 0; steps--)
                await StepAsync(harness, random);
        }

        harness.CallFaultInjector.Strike = null;
        (harness.Cache.IsCut, harness.Cache.Lag) = (false, 0);
        await harness.SettleAsync();

        Assert.Equal(seed % 3 != 0 ? "CredentialsRequired" : "ClientPortOpen", SitePair.ReasonOf(harness, "Open"));
    }

    /// <summary>Clients write throughout. <see cref="SafetyInvariants"/> checks each deletion of a volume.</summary>
    [Theory]
    [Seeds(200, Few = 60)]
    public async Task No_volume_with_the_only_copy_of_a_write_is_deleted(int seed)
    {
        var random = new Random(seed);
        using Harness harness = await Scenario.Named("replace").PrepareAsync(isCacheBehind: true);
        harness.Members.AreViewsLate = true;
        for (int round = 0; round < 2; round++)
        {
            await EndangerVolumesAsync(harness, random);
            harness.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(0, 15));
            for (int steps = random.Next(15); steps > 0; steps--)
                await StepAsync(harness, random);
            harness.CallFaultInjector.Strike = null;
            (harness.Cache.IsCut, harness.Cache.Lag) = (false, 0);
        }

        await harness.SettleAsync();
    }

    private static async Task EndangerVolumesAsync(Harness harness, Random random)
    {
        string[] voters = [.. harness.Members.Members.Where(line => !line.IsLearner).Select(SimulatedMembers.HostOf)];
        random.Shuffle(voters);
        string[] victims = voters[..random.Next(1, voters.Length + 1)];
        switch (random.Next(5))
        {
            case 0:
                harness.Change(cluster => cluster.Spec.Replicas = random.Next(1, 5));
                break;
            case 1 when harness.Api.All<V1Pod>().All(pod => pod.DeletionTimestamp() is null):
                foreach (string member in victims)
                    harness.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{member}");
                break;
            case 2 when harness.IsInDesiredState() && voters.Length >= 3 && harness.Members.Alarms.Count == 0:
                ulong id = harness.Members.Members.Single(line => SimulatedMembers.HostOf(line) == victims[0]).Id;
                harness.Members.Alarms.Add(new ObservedAlarm(id, AlarmKind.Corrupt));
                break;
            default:
                string[] held = random.Next(3) == 0 ? victims : victims[..1];
                await HoldAsync(harness, [.. held.Where(each => harness.ClaimOf(each)!.DeletionTimestamp() is null)]);
                break;
        }
    }

    /// <summary>Recreates pods and keeps them from starting for longer than every timeout.</summary>
    private static async Task HoldAsync(Harness harness, string[] members)
    {
        bool wasSettled = harness.IsInDesiredState() && harness.Members.Alarms.Count == 0;
        foreach (string member in members.Where(each => harness.Api.All<V1Pod>().Any(pod => pod.Name() == each)))
        {
            harness.Kubelet.Problems[member] = PodProblem.NotStarting;
            harness.Api.MarkDeleted<V1Pod>(member);
        }

        for (int step = 0; step < 12; step++)
        {
            harness.Members.Write();
            await harness.StepAsync();
            harness.Clock.Advance(TimeSpan.FromMinutes(9));
        }

        Assert.All(wasSettled ? members : [], member => Assert.True(
            harness.Members.IsVoter(member) && harness.ClaimOf(member)!.GetLabel(Names.Retained) is null,
            harness.Tell()));
        harness.Kubelet.Problems.Clear();
        for (int step = 0; step < 3; step++)
            await harness.StepAsync();
    }

    private static void ChangeMind(Harness harness, Random random, int change)
    {
        switch (random.Next(4))
        {
            case 0:
                harness.Change(cluster => cluster.Spec.Image = $"good:3.7.{change}");
                break;
            case 1:
                harness.Change(cluster => cluster.Spec.Storage.Size = $"{20 + change}Gi");
                break;
            case 2 when harness.Members.VoterCount >= 3:
                harness.Api.MarkDeleted<V1PersistentVolumeClaim>(
                    harness.Api.All<V1PersistentVolumeClaim>()[^1].Name());
                break;
            default:
                harness.Change(cluster => cluster.Spec.Replicas = random.Next(1, 6));
                break;
        }
    }

    /// <summary>Runs one tick with a random number of reconciles and random cache lag.</summary>
    private static async Task StepAsync(Harness harness, Random random)
    {
        harness.Cache.Lag = random.Next(4) == 0 ? random.Next(8) : 0;
        if (random.Next(20) == 0)
            harness.Cache.IsCut = true;
        else if (harness.Cache.IsCut && random.Next(6) == 0)
            Mend(harness.Cache);
        if (random.Next(10) == 0)
            await harness.RivalPassAsync();
        int passes = random.Next(4);
        for (int pass = 0; pass < passes; pass++)
            await harness.PassAsync();
        harness.Members.Write();
        harness.Tick();
    }

    /// <summary>Relists, as after an expired watch (410).</summary>
    private static void Mend(LaggingObjects cache)
    {
        cache.IsCut = false;
        cache.Relist();
    }
}
