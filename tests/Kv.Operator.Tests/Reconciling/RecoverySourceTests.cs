using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>After a lost quorum, the plan uses the source with the most recent log, and says what it has compared.
/// </summary>
[Quick]
public sealed class RecoverySourceTests
{
    private const string FromArchive = "Result: The cluster will be restored from the archive";
    private const string FromSurvivor = "Result: The cluster will be rebuilt from demo-0";

    [Theory]
    [InlineData(2, 50, 2, 51, FromArchive)] // The revisions are equal, as after the grant of a lease.
    [InlineData(2, 90, 3, 51, FromArchive)] // The survivor was cut off as the leader.
    [InlineData(2, 50, 2, 50, FromSurvivor)]
    [InlineData(3, 52, 2, 51, FromSurvivor)]
    [InlineData(2, 50, 0, 51, FromArchive)] // The image of release 10.6.0 reports no term.
    [InlineData(2, 52, 0, 51, FromSurvivor)]
    public async Task The_later_log_is_planned_and_carried_out_only_once_it_is_confirmed(
        int term, int index, int archivedTerm, int archivedIndex, string result)
    {
        foreach (bool hasRestarted in new[] { false, true })
        {
            using Harness world = await LoseQuorumAsync();
            SetLog(world, "demo-0", term, index, hasRestarted);
            SetArchive(world, archivedTerm, archivedIndex);
            string? clusterId = world.Cluster!.Status.ClusterId;

            string plan = await PlanAsync(world);
            await world.RunAsync(minutes: 1);

            Assert.StartsWith(result, plan, Ordinal);
            Assert.Matches($"Compared: .*demo-0 has reached log entry {index} of term {term}, and .*revision 1", plan);
            Assert.Matches($"Compared: The archive .* entry {archivedIndex}.*revision 1, as of 2026-01-01 00:05", plan);
            Assert.Equal((0, null), (world.Members.Discards, world.Cluster.Status.Recovery));
            Assert.DoesNotContain(world.Api.All<V1Pod>(), IsInspection);

            await CarryOutAsync(world);
            Assert.Equal(result == FromSurvivor, world.Cluster.Status.ClusterId == clusterId);
            Assert.Equal(result == FromSurvivor, world.Members.IsVoter("demo-0"));
            Assert.NotNull(world.ClaimOf("demo-0"));
            Assert.Equal(result == FromArchive, world.ClaimOf("demo-3") is not null);
        }
    }

    [Fact]
    public async Task In_random_worlds_no_source_has_a_later_log_than_the_planned_one()
    {
        using Harness lost = await LoseQuorumAsync(replicas: 5, survivors: 2);
        string[] sources = ["demo-0", "demo-1", "the archive"];
        for (int seed = 0; seed < 40; seed++)
        {
            var random = new Random(seed);
            using Harness world = lost.Fork();
            Dictionary<string, (int Term, int Index)> ends =
                sources.ToDictionary(name => name, _ => (random.Next(2, 4), random.Next(50, 54)));
            foreach (string member in sources[..2])
                SetLog(world, member, ends[member].Term, ends[member].Index, hasRestarted: random.Next(2) == 0);
            SetArchive(world, ends["the archive"].Term, ends["the archive"].Index);
            if (random.Next(4) == 0 && ends.Remove("the archive"))
                world.Restores.Failure = "access denied";

            string result = (await PlanAsync(world)).Split('\n')[0];

            string chosen = ends.Keys.Single(name => result.Contains($"from {name}", Ordinal));
            Assert.True(ends[chosen] == ends.Values.Max(), $"seed {seed}: {result}");
        }
    }

    [Fact]
    public async Task Silent_survivors_are_compared_without_an_archive_too()
    {
        using Harness world = await LoseQuorumAsync(replicas: 5, survivors: 2);
        world.Change(cluster => cluster.Spec.Archive = null);
        SetLog(world, "demo-0", 2, 50, hasRestarted: true);
        SetLog(world, "demo-1", 2, 51, hasRestarted: true);

        string plan = await PlanAsync(world);

        Assert.Contains("rebuilt from demo-1", plan, Ordinal);
        Assert.DoesNotContain("archive", plan, Ordinal);
        await CarryOutAsync(world);
    }

    [Theory]
    [InlineData("bucket", "access denied")]
    [InlineData("key", "Create the Secret demo-backup-identity")]
    public async Task An_archive_that_cannot_be_read_is_named_and_does_not_prevent_the_recovery(string what, string why)
    {
        using Harness world = await LoseQuorumAsync();
        if (what == "key")
            Encrypt(world);
        else
            world.Restores.Failure = "access denied";

        string plan = await PlanAsync(world);

        Assert.StartsWith(FromSurvivor, plan, Ordinal);
        Assert.Matches($"Compared: The archive could not be read: .*{why}.*last reported to have revision 41", plan);
        Assert.Contains("Warning: The archive was not compared, but has reported a higher revision", plan, Ordinal);
        await CarryOutAsync(world);
    }

    [Fact]
    public async Task The_Job_gets_the_key_of_an_encrypted_archive()
    {
        using Harness world = await LoseQuorumAsync();
        Encrypt(world);
        world.Api.Add(new V1Secret
        {
            Metadata = new() { Name = BackupWorld.Identity, NamespaceProperty = "default" },
            Data = new Dictionary<string, byte[]> { ["identity"] = [1] },
        });
        SetArchive(world, term: 9, index: 900);

        Assert.StartsWith(FromArchive, await PlanAsync(world), Ordinal);

        V1Container job = Assert.Single(world.Restores.Ran).Spec.Template.Spec.Containers[0];
        V1EnvVar key = job.Env.Single(each => each.Name == "AGE_IDENTITY");
        Assert.Equal(BackupWorld.Identity, key.ValueFrom.SecretKeyRef.Name);
    }

    [Fact]
    public async Task A_named_survivor_waits_for_no_Job_and_a_withdrawn_comparison_gives_the_member_its_pod_back()
    {
        using Harness world = await LoseQuorumAsync();
        SetLog(world, "demo-0", 2, 50, hasRestarted: true);
        world.Restores.AreSlow = true;
        world.Restores.Ask("slow", new RestoreOrigin { Survivor = new() });
        await world.RunAsync(minutes: 2);
        Assert.Contains("name the survivor in a new one", world.Restores["slow"].Status.Message, Ordinal);
        Assert.Contains(world.Api.All<V1Pod>(), IsInspection);

        world.Api.Remove<V1KvRestore>("slow");
        string plan = await PlanAsync(world, survivor: "demo-0");

        Assert.StartsWith(FromSurvivor, plan, Ordinal);
        Assert.Contains("Compared: The archive was not read. It was last reported", plan, Ordinal);
        await world.RunAsync(minutes: 1);
        Assert.False(IsInspection(world.Api.All<V1Pod>().Single(pod => pod.Name() == "demo-0")));
    }

    [Theory]
    [InlineData("node")]
    [InlineData("image")]
    [InlineData("mount")]
    public async Task A_volume_that_cannot_be_read_is_named_and_does_not_hold_up_the_plan(string fault)
    {
        using Harness world = await LoseQuorumAsync();
        SetLog(world, "demo-0", 9, 900, hasRestarted: true);
        SetArchive(world, 2, 50);
        world.Kubelet.CanInspect = fault != "image";
        if (fault == "node")
            world.Kubelet.LoseNodeOf("demo-0");
        world.Restores.Ask("one", new RestoreOrigin { Survivor = new() });
        for (int step = 0; step < 100 && world.Restores["one"].Status.Plan is null; step++)
        {
            await world.PassAsync();
            if (fault == "mount" && world.Api.All<V1Pod>().Any(IsInspection))
                world.Kubelet.Frozen.Add("demo-0");
            world.Tick();
        }

        Assert.StartsWith(FromArchive, world.Restores["one"].Status.Plan?.Summary, Ordinal);
        Assert.Contains("The log of demo-0 could not be compared", world.Restores["one"].Status.Message, Ordinal);
    }

    [Theory]
    [InlineData("dead", 1)] // The archiver has not followed an earlier restore.
    [InlineData(null, 500)] // It has not followed an earlier recovery, which has raised the revision.
    public async Task An_archive_of_a_discarded_history_does_not_replace_the_survivor(string? clusterId, long revision)
    {
        using Harness world = await LoseQuorumAsync();
        SetArchive(world, term: 9, index: 900, clusterId);
        world.Members.Revision = revision;

        Assert.StartsWith(FromSurvivor, await PlanAsync(world), Ordinal);
    }

    [Fact]
    public async Task A_member_that_returns_with_later_writes_voids_the_plan_from_the_archive()
    {
        using Harness world = await LoseQuorumAsync();
        world.Members.Silent.Add("demo-0");
        SetArchive(world, 2, 50);
        Assert.StartsWith(FromArchive, await PlanAsync(world), Ordinal);
        Assert.DoesNotContain(world.Events, line => line.Contains("InspectVolume", Ordinal)); // Its pod is ready.

        world.Members.Silent.Clear();
        world.Members.Revision++;
        await world.Restores.UntilAsync("one", Expired);

        Assert.Contains("later writes than the archive", world.Restores["one"].Status.Message, Ordinal);
    }

    [Fact]
    public async Task Without_any_survivor_the_archive_is_restored()
    {
        using Harness world = await LoseQuorumAsync(survivors: 0);
        SetArchive(world, 2, 50);

        Assert.StartsWith(FromArchive, await PlanAsync(world), Ordinal);

        await CarryOutAsync(world);
    }

    private static bool IsInspection(V1Pod pod) => pod.GetAnnotation(Names.Inspects) is not null;

    private static void Encrypt(Harness world) => world.Change(cluster =>
        cluster.Spec.Archive!.Destination!.Encryption = new() { Recipients = [BackupWorld.Keys[0].Public] });

    /// <summary>Only the first members keep their volumes.</summary>
    private static async Task<Harness> LoseQuorumAsync(int replicas = 3, int survivors = 1)
    {
        var world = new Harness(replicas);
        world.Archive = new SimulatedArchive(world);
        await world.SettleAsync();
        await world.StepUntilAsync(() => world.Cluster!.Status.Archive?.UntilRevision is not null);
        world.Archive = null;
        for (int number = survivors; number < replicas; number++)
        {
            world.Api.Remove<V1Pod>($"demo-{number}");
            world.Api.Remove<V1PersistentVolumeClaim>($"data-demo-{number}");
        }

        await world.RunAsync(minutes: 1);
        return world;
    }

    /// <summary>A member that has restarted without a quorum is not ready, and does not answer.</summary>
    private static void SetLog(Harness world, string member, int term, int index, bool hasRestarted)
    {
        world.Members.LastEntries[member] = ((ulong)term, (ulong)index);
        world.Kubelet.LastEntries[member] = (term, index);
        if (hasRestarted)
            world.Kubelet.Problems[member] = PodProblem.Crashing;
        world.Tick();
    }

    private static void SetArchive(Harness world, int term, int index, string? clusterId = null) =>
        world.Restores.Point = $$"""
            {"timeline":1,"clusterId":"{{clusterId ?? world.Cluster!.Status.ClusterId}}","index":{{index}},
             {{(term == 0 ? "" : $"\"term\":{term},")}}"revision":1,"time":"2026-01-01T00:05:00Z"}
            """;

    private static async Task<string> PlanAsync(Harness world, string? survivor = null)
    {
        world.Restores.Ask("one", new RestoreOrigin { Survivor = new() { Member = survivor } });
        await world.Restores.UntilAsync("one", AwaitingConfirmation);
        return world.Restores["one"].Status.Plan!.Summary!;
    }

    private static async Task CarryOutAsync(Harness world)
    {
        world.Restores.Confirm("one");
        await world.StepUntilAsync(() => world.Cluster!.Status.Recovery is not null, stepsMax: 20);
        world.Kubelet.Problems.Clear();
        await world.SettleAsync();
        Assert.Equal((Done, 1), (world.Restores["one"].Status.Phase, world.Members.Discards));
    }
}
