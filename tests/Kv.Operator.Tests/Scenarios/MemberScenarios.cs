using System.Diagnostics;
using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Tests member and operator failures in a three-member cluster under client load.</summary>
[TestCaseOrderer(typeof(SourceOrderer))]
[Kubernetes(KubernetesAttribute.Real)]
public sealed class MemberScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>, IAsyncDisposable
{
    private const string ProcessesOutOfReach = "The processes and volumes of this Kubernetes are out of reach.";

    private static readonly TimeSpan WritesWithin = ScenarioCluster.WaitTimeout;

    [Theory]
    [Seeds(1)]
    [OutsideGate("CrashTests and StormTests kill a simulated operator during such changes.")]
    public async Task An_operator_killed_during_a_scale_out_a_replacement_and_a_roll_resumes_each(int seed)
    {
        ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "trio", spec => spec.Replicas = 1);
        await cluster.UntilReadyAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        await cluster.ScaleAsync(3);
        await cluster.UntilAsync("have a learner", current => Lines(current).Any(line => line.Role == "Learner"));
        await RestartOperatorAsync(load);
        await cluster.UntilReadyAsync();

        foreach (bool isLeader in new[] { false, true })
        {
            string victim = await FindAsync(cluster, isLeader);
            await DeleteVolumeAsync(victim);
            await cluster.UntilAsync(
                $"replace {victim}",
                current => Lines(current).Any(line => line.Name == victim && line.Phase == "Replacing"));
            await RestartOperatorAsync(load);
            await UntilReplacedAsync(cluster, victim);
        }

        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];
        await cluster.ChangeAsync("""{"podMetadata":{"labels":{"scenario":"rolled"}}}""");
        await cluster.UntilPodsAsync("have a new one", pods => pods.Any(pod => !before.Contains(pod.Uid())));
        await RestartOperatorAsync(load);
        await cluster.UntilReadyAsync();

        Assert.DoesNotContain(cluster.Pods, pod => before.Contains(pod.Uid()));
        output.WriteLine(await load.MustHoldAsync());
        await site.ShareClusterAsync(cluster);
    }

    /// <summary>A restarted container still has its original flags to bootstrap or join a cluster.</summary>
    [Theory]
    [Seeds(1)]
    public async Task A_member_whose_volume_is_emptied_never_starts_empty_and_is_replaced(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, ProcessesOutOfReach);
        ScenarioCluster cluster = await site.SharedClusterAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        V1KvCluster current = await cluster.GetAsync();
        KvMemberStatus[] first = [.. Lines(current).OrderByDescending(line => line.Seed == true).Take(2)];

        foreach (KvMemberStatus victim in first)
        {
            ulong id = ulong.Parse(victim.Id!, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            long start = Stopwatch.GetTimestamp();
            await cluster.EmptyAsync(victim.Name);
            long emptied = Stopwatch.GetTimestamp();
            await UntilReplacedAsync(cluster, victim.Name);
            Assert.False(cluster.Guard.HasAnsweredSince(id, emptied), $"{victim.Name} has started without its data.");
            output.WriteLine($"{victim.Name}: replaced after {Stopwatch.GetElapsedTime(start).TotalSeconds:f1} s");
        }

        output.WriteLine(await load.MustHoldAsync());
    }

    [Theory]
    [Seeds(1)]
    public async Task If_all_claims_are_deleted_each_member_votes_until_its_replacement_does(int seed)
    {
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string[] old = [.. Lines(await cluster.GetAsync()).Select(line => line.Name)];
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        await Task.WhenAll(
            old.Select(member => site.Client.DeleteAsync<V1PersistentVolumeClaim>($"data-{member}", site.Space)));
        await cluster.UntilAsync("replace all members", current =>
        {
            int voters = Lines(current).Count(line => line.Role is "Leader" or "Voter");
            Assert.True(voters >= 3 || !ScenarioCluster.IsTrue(current, "Available"), cluster.Describe(current));
            return ScenarioCluster.IsReady(current) && !Lines(current).Any(line => old.Contains(line.Name));
        });

        output.WriteLine(await load.MustHoldAsync());
    }

    [Fact]
    [OutsideGate("WorkQueueTests and ControllerTests check that objects do not wait for each other.")]
    public async Task A_cluster_that_is_stuck_does_not_hold_up_another()
    {
        site.Operator.Start();
        await using ScenarioCluster stuck = await ScenarioCluster.CreateAsync(site, "stuck", spec =>
        {
            spec.Replicas = 1;
            spec.Image = "kv-node-that-is-not-there:3.7.2";
        });
        await stuck.UntilAsync(
            "say what it lacks",
            current => ConditionOf(current, "Degraded") is { Status: "True", Reason: "PodImageMissing" });
        await using ScenarioCluster other = await ScenarioCluster.CreateAsync(site, "other", spec => spec.Replicas = 1);
        await other.UntilReadyAsync();

        Assert.False(ScenarioCluster.IsTrue(await stuck.GetAsync(), "Available"));
        await stuck.ChangeAsync("""{"image":null}""");
        await stuck.UntilReadyAsync();
    }

    public ValueTask DisposeAsync() => site.ReportIfFailedAsync();

    private static IList<KvMemberStatus> Lines(V1KvCluster cluster) => cluster.Status.Members ?? [];

    private static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status.Conditions?.FirstOrDefault(each => each.Type == type);

    private static async Task<string> FindAsync(ScenarioCluster cluster, bool isLeader)
    {
        V1KvCluster current = await cluster.UntilAsync(
            "have a leader", observed => Lines(observed).Any(line => line.Role == "Leader"));
        return Lines(current).Last(line => line.Role == "Leader" == isLeader).Name;
    }

    private static async Task UntilReplacedAsync(ScenarioCluster cluster, string victim)
    {
        await cluster.UntilAsync(
            $"have replaced {victim}",
            current => ScenarioCluster.IsReady(current) && Lines(current).All(line => line.Name != victim));
        await cluster.UntilReadyAsync();
    }

    /// <summary>Deletes a member's claim, and its pod so that the claim is released.</summary>
    private async Task DeleteVolumeAsync(string member)
    {
        await site.Client.DeleteAsync<V1PersistentVolumeClaim>($"data-{member}", site.Space);
        await site.Client.DeleteAsync<V1Pod>(member, site.Space);
    }

    /// <summary>Kills the operator, checks that writes continue, and restarts it.</summary>
    private async Task RestartOperatorAsync(ScenarioLoad load)
    {
        await site.Operator.KillAsync();
        await load.MoreAsync(50, WritesWithin);
        site.Operator.Start();
    }
}
