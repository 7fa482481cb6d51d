using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Operator.Api.RestorePhase;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A restore happens once, when it was meant, and can be taken back. <see cref="SimulatedMembers"/> checks
/// throughout that no revision goes back.</summary>
[Quick]
public sealed class RestoreTests
{
    [Fact]
    public async Task A_plan_shows_the_loss_and_nothing_stops_before_it_is_confirmed()
    {
        using Harness world = await StartAsync();
        for (int write = 0; write < 99; write++)
            world.Members.Write();

        await PlanAsync(world);
        world.Api.Change<V1KvRestore>("one", restore => restore.Spec.Confirm = "plan-other");
        await world.RunAsync(minutes: 2);

        Assert.Equal(100, world.Restores["one"].Status.Plan!.ClusterRevision);
        Assert.Contains("names another plan", world.Restores["one"].Status.Message, Ordinal);
        Assert.Equal((0, "Running"), (world.CallFaultInjector.CountOf("delete V1Pod"), world.Cluster!.Status.Phase));

        world.Restores.Confirm("one");
        await world.SettleAsync();

        Assert.Equal((Done, 1), (world.Restores["one"].Status.Phase, world.Members.Discards));
        Assert.Equal(
            ["data-demo-0 1073741824", "data-demo-1 1073741824", "data-demo-2 1073741824"],
            world.Restores["one"].Status.OldVolumes!.Select(each => $"{each.Name} {each.Size}"));
        Assert.True(world.Cluster.Status.LastRecovery!.Restored);
        Assert.Empty(world.Api.All<V1Job>());
    }

    [Theory]
    [InlineData(true, KeyAccess.Write, "KvUsers: a ./a/., b ./b/.* undo demo -n default --delete-new --to 41 ")]
    [InlineData(false, KeyAccess.Write, "KvUsers: a ./a/., b ./b/..\n")]
    [InlineData(true, KeyAccess.Read, "(?s)^(?!.*KvUsers)")]
    public async Task A_plan_names_the_users_of_a_shared_store(bool hasArchive, KeyAccess second, string pattern)
    {
        using Harness world = await StartAsync(hasArchive);
        foreach ((string name, KeyAccess access) in new[] { ("a", KeyAccess.ReadWrite), ("b", second) })
        {
            world.Api.Add(new V1KvUser
            {
                Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = "default" },
                Spec = new() { Cluster = "demo", Permissions = [new() { Prefix = $"/{name}/", Access = access }] },
            });
        }

        world.Restores.Ask("one", hasArchive ? new() { Archive = new() } : SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", AwaitingConfirmation);

        Assert.Matches(pattern, world.Restores["one"].Status.Plan!.Summary);
    }

    [Theory]
    [InlineData(true, AwaitingConfirmation)]
    [InlineData(false, Failed)]
    public async Task A_long_restore_waits_a_while_for_its_evicted_pod_to_be_replaced(bool isReplaced, RestorePhase end)
    {
        using Harness world = await StartAsync();
        world.Restores.AreSlow = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.RunAsync(minutes: 11);
        V1Job job = world.Api.All<V1Job>().Single(SimulatedRestores.IsOfRestore);
        var killed = new V1ContainerState { Terminated = new() { ExitCode = 143 } };
        world.Api.Add(new V1Pod
        {
            Metadata = new V1ObjectMeta
            {
                Name = "evicted",
                NamespaceProperty = "default",
                Labels = job.Spec.Template.Metadata.Labels,
                OwnerReferences = [job.MakeOwnerReference()],
            },
            Status = new V1PodStatus
            {
                Conditions = [new() { Type = "DisruptionTarget", Status = "True" }],
                ContainerStatuses = [new() { Name = SnapshotJob.Container, State = killed }],
            },
        });
        await world.RunAsync(minutes: 1);
        Assert.Equal(Preparing, world.Restores["one"].Status.Phase);

        world.Restores.AreSlow = false;
        if (isReplaced)
            world.Api.Remove<V1Pod>("evicted");
        await world.RunAsync(minutes: isReplaced ? 1 : 10);

        Assert.Equal(end, world.Restores["one"].Status.Phase);
    }

    [Fact]
    public async Task A_job_is_repeated_if_its_pod_is_removed_with_the_result()
    {
        using Harness world = await StartAsync();
        world.Restores.AreSlow = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.RunAsync(minutes: 1);

        world.Api.Change<V1Job>(
            world.Api.All<V1Job>().Single(SimulatedRestores.IsOfRestore).Name(),
            job => job.Status = new() { Conditions = [new() { Type = "Complete", Status = "True" }] });
        await world.RunAsync(minutes: 1);
        world.Restores.AreSlow = false;
        await world.RunAsync(minutes: 1);

        Assert.Equal(AwaitingConfirmation, world.Restores["one"].Status.Phase);
    }

    [Theory]
    [InlineData(31)]
    [InlineData(-600)]
    public async Task A_plan_expires_with_its_volume_also_if_the_clock_goes_back(int minutes)
    {
        using Harness world = await StartAsync();
        await PlanAsync(world);

        world.Api.Change<V1KvRestore>("one", each => each.Status.Plan!.ExpiresAt -= TimeSpan.FromMinutes(minutes));
        world.Restores.Confirm("one");
        await world.SettleAsync();

        AssertUntouched(world, Expired);
    }

    [Theory]
    [InlineData("manifest")]
    [InlineData("status")]
    [InlineData("velero")]
    public async Task A_KvRestore_that_comes_back_does_nothing(string how)
    {
        using Harness world = await StartAsync();
        await PlanAsync(world);
        V1KvRestore copy = world.Api.CopyOf(world.Restores["one"]);
        (copy.Metadata.Uid, copy.Spec.Confirm) = (null, how == "velero" ? null : copy.Status.Plan!.Id);
        copy.Status = how == "status" ? copy.Status : new KvRestoreStatus();
        copy.SetLabel(Names.VeleroRestore, how == "velero" ? "drill" : null);

        world.Api.Remove<V1KvRestore>("one");
        world.Api.Add(copy);
        await world.SettleAsync();

        AssertUntouched(world, Refused);
    }

    [Theory]
    [InlineData("quota", "exceeded quota")]
    [InlineData("admission", "violates PodSecurity")]
    [InlineData("bucket", "the connection was reset")]
    public async Task A_restore_that_cannot_be_prepared_never_stops_the_cluster(string obstacle, string cause)
    {
        using Harness world = await StartAsync();
        world.Restores.Confirms = true;
        world.Restores.Failure = obstacle == "bucket" ? cause : null;
        world.Api.Forbids = made => (obstacle, made) is ("quota", V1PersistentVolumeClaim) or ("admission", V1Pod)
            ? cause
            : null;

        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", Failed);
        (world.Restores.Failure, world.Api.Forbids) = (null, _ => null);
        await world.RunAsync(minutes: 6);

        Assert.Contains(cause, world.Restores["one"].Status.Message, Ordinal);
        AssertUntouched(world, Failed);
    }

    [Theory]
    [InlineData(RecoveryStep.Fencing, true)]
    [InlineData(RecoveryStep.Seeding, true)]
    [InlineData(RecoveryStep.Seeding, false)]
    public async Task The_old_cluster_comes_back_if_the_new_one_is_withdrawn_or_does_not_start(
        RecoveryStep step, bool withdraws)
    {
        using Harness world = await StartAsync();
        string? id = world.Cluster!.Status.ClusterId;
        await PlanAsync(world);
        world.Kubelet.Problems["demo-3"] = PodProblem.Crashing;
        world.Restores.Confirm("one");
        await world.StepUntilAsync(() => world.Cluster.Status.Recovery?.Step == step.ToString());
        await world.StepAsync();

        if (withdraws)
            world.Api.Change<V1KvRestore>("one", restore => restore.Spec.Confirm = null);
        await world.SettleAsync();
        world.Restores.Confirm("one");
        await world.RunAsync(minutes: 1);

        Assert.Equal(withdraws ? Withdrawn : Failed, world.Restores["one"].Status.Phase);
        Assert.Equal(["demo-0", "demo-1", "demo-2"], world.Cluster.Status.Members!.Select(line => line.Name));
        Assert.Equal(
            (id, 0, "Running"), (world.Cluster.Status.ClusterId, world.Members.Discards, world.Cluster.Status.Phase));
        Assert.Equal(step == RecoveryStep.Seeding, world.ClaimOf("demo-3") is not null);
    }

    [Fact]
    public async Task One_request_returns_to_the_most_recent_old_volume()
    {
        using Harness world = await StartAsync();
        world.Restores.Confirms = true;
        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.SettleAsync();
        (world.Kubelet.LastEntries["demo-0"], world.Kubelet.LastEntries["demo-1"]) = ((2, 90), (3, 80));

        world.Restores.Ask("back", new RestoreOrigin { OldVolumes = new() });
        await world.SettleAsync();

        Assert.Equal(["demo-1", "demo-6", "demo-7"], world.Cluster!.Status.Members!.Select(line => line.Name));
        Assert.Equal([2, 2, 2, 1, 1], world.Cluster.Status.OldVolumes!.Select(each => each.Recovery ?? 0));
    }

    [Fact]
    public async Task A_minority_on_a_dead_node_does_not_hold_up_a_restore()
    {
        using Harness world = await StartAsync();
        world.Kubelet.LoseNodeOf("demo-2");
        world.Restores.Confirms = true;

        world.Restores.Ask("one", SimulatedRestores.Daily);
        await world.Restores.UntilAsync("one", Done);

        Assert.NotNull(world.ClaimOf("demo-2")!.GetAnnotation(Names.Fenced));
    }

    [Fact]
    public async Task The_survivor_has_the_best_last_term_and_index_and_a_quorum_that_returns_voids_the_plan()
    {
        using var world = new Harness(5);
        await world.SettleAsync();
        (world.Members.LastEntries["demo-0"], world.Members.LastEntries["demo-1"]) = ((2, 90), (3, 80));
        await StopAsync(world, "demo-2", "demo-3", "demo-4");

        world.Restores.Ask("one", new RestoreOrigin { Survivor = new() });
        await world.Restores.UntilAsync("one", AwaitingConfirmation);
        Assert.Contains("rebuilt from demo-1", world.Restores["one"].Status.Message, Ordinal);
        world.Kubelet.Problems.Clear();
        await world.StepUntilAsync(() => world.Cluster!.Status.QuorumLostSince is null);
        world.Restores.Confirm("one");
        await StopAsync(world, "demo-2", "demo-3", "demo-4");

        Assert.Equal((Expired, 0), (world.Restores["one"].Status.Phase, world.Members.Discards));
    }

    [Theory]
    [InlineData("survivor=demo-0")]
    [InlineData("snapshot=daily")]
    [InlineData("archive=latest")]
    public async Task The_retired_annotation_only_names_the_commands_to_use(string what)
    {
        using Harness world = await StartAsync(hasArchive: true);
        await StopAsync(world, "demo-1", "demo-2");
        string confirmation = what == "archive=latest" ? world.Cluster!.Status.ClusterId! : world.Cluster!.Uid();

        await AnnotateAsync(world, $"{what},confirm={confirmation}");

        Assert.Contains("kubectl kv recover demo -n default.", RefusalsOf(world).Single(), Ordinal);
        Assert.Empty(world.Api.All<V1KvRestore>());
        world.Kubelet.Problems.Clear();
        await world.SettleAsync();
        Assert.Equal(("Running", null), (world.Cluster!.Status.Phase, world.Cluster.Status.LastRecovery));
        Assert.Single(RefusalsOf(world));

        await AnnotateAsync(world, null);
        Assert.Empty(RefusalsOf(world));
    }

    [Fact]
    public async Task A_KvRestore_that_the_annotation_has_confirmed_does_not_begin()
    {
        using Harness world = await StartAsync();
        await StopAsync(world, "demo-1", "demo-2");
        await PlanAsync(world);
        world.Restores.Confirm("one");
        world.Api.Change<V1KvRestore>("one", restore => restore.Status.ObservedGeneration = restore.Generation());
        MarkAsOfAnnotation(world);

        await world.RunAsync(minutes: 3);

        Assert.Equal((Refused, null), (world.Restores["one"].Status.Phase, world.Cluster!.Status.LastRecovery));
        Assert.Contains("kubectl kv restore demo -n default", world.Restores["one"].Status.Message, Ordinal);
        Assert.Null(world.ClaimOf("demo-3"));
    }

    [Theory]
    [InlineData(RecoveryStep.Fencing)]
    [InlineData(RecoveryStep.Seeding)]
    [InlineData(RecoveryStep.Clearing)]
    public async Task A_restore_that_the_annotation_has_begun_is_finished_and_not_repeated(RecoveryStep step)
    {
        using Harness world = await StartAsync();
        await StopAsync(world, "demo-1", "demo-2");
        await PlanAsync(world);
        world.Restores.Confirm("one");
        await world.StepUntilAsync(() => world.Cluster!.Status.Recovery?.Step == step.ToString());
        MarkAsOfAnnotation(world);

        await world.SettleAsync();
        await world.RunAsync(minutes: 3);

        Assert.Equal((Done, 1), (world.Restores["one"].Status.Phase, world.Members.Discards));
        Assert.Equal(1, world.Cluster!.Status.LastRecovery!.Number);

        // After a rollback, the earlier operator must still know that it has handled this value.
        Assert.Contains("0123456789ab", KubernetesJson.Serialize(world.Cluster.Status.RecoverRequest), Ordinal);
    }

    [Fact]
    public async Task Only_the_Job_with_the_identity_of_the_archive_reads_it_and_a_key_is_never_expanded()
    {
        using Harness world = await StartAsync(hasArchive: true);
        world.Change(cluster => cluster.Spec.Archive!.ServiceAccountName = "archive");

        Disasters.Restore(world, new RestoreOrigin { Archive = new() { BeforeDeletionOf = "$(AGE_IDENTITY)," } });
        await world.SettleAsync();

        V1PodSpec job = Assert.Single(world.Restores.Ran).Spec.Template.Spec!;
        Assert.Equal("archive", job.ServiceAccountName);
        Assert.Contains("--before-deletion-of=$$(AGE_IDENTITY),", job.Containers![0].Args!);
        Assert.Contains(job.Containers[0].Env!, each => each is { Name: "KV_CLUSTER_REVISION", Value: not "0" });
        Assert.All(world.Api.All<V1Pod>(), pod => Assert.Null(pod.Spec.InitContainers));
    }

    [Theory]
    [InlineData("Fencing", "daily", null)]
    [InlineData("Forcing", null, "demo-0")]
    [InlineData("Clearing", null, null)]
    public async Task A_recovery_without_a_KvRestore_blocks_and_keeps_its_record(
        string step, string? snapshot, string? survivor)
    {
        using Harness world = await StartAsync();
        await StopAsync(world, "demo-1", "demo-2");
        string[] pods = [.. world.Api.All<V1Pod>().Select(pod => pod.Uid())];
        world.Change(cluster => cluster.Status.Recovery = new KvRecoveryStatus
        {
            Request = "of an annotation",
            Number = 1,
            Step = step,
            Snapshot = snapshot,
            Survivor = survivor,
            FirstMember = 3,
        });

        await world.RunAsync(minutes: 5);

        KvRecoveryStatus kept = world.Cluster!.Status.Recovery!;
        Assert.Equal((step, snapshot, survivor, 3), (kept.Step, kept.Snapshot, kept.Survivor, kept.FirstMember));
        Assert.Contains("operator of release 10.6.0", world.Cluster.Status.Message, Ordinal);
        Assert.Equal(pods, world.Api.All<V1Pod>().Select(pod => pod.Uid()));
        Assert.DoesNotContain(world.Api.All<V1PersistentVolumeClaim>(), each => each.GetLabel(Names.Retained) != null);
    }

    [Fact]
    public async Task A_request_for_missing_old_volumes_names_the_valid_numbers()
    {
        using Harness world = await StartAsync();
        await PlanAsync(world);
        world.Restores.Confirms = true;
        await world.StepUntilAsync(() => world.Cluster!.Status.Recovery is not null);
        world.Api.Remove<V1KvRestore>("one");
        await world.SettleAsync();
        world.Restores.Ask("two", SimulatedRestores.Daily);
        await world.SettleAsync();

        world.Restores.Ask("back", new RestoreOrigin { OldVolumes = new() { Recovery = 1 } });
        await world.Restores.UntilAsync("back", Refused);

        Assert.Contains("Choose recovery 2 instead.", world.Restores["back"].Status.Message, Ordinal);
    }

    private static async Task<Harness> StartAsync(bool hasArchive = false)
    {
        Harness world = await Scenario.Named("replace").PrepareAsync();
        Disasters.AddSnapshot(world);
        world.Archive = hasArchive ? new SimulatedArchive(world) : null;
        await world.SettleAsync();
        return world;
    }

    private static Task PlanAsync(Harness world)
    {
        world.Restores.Ask("one", SimulatedRestores.Daily);
        return world.Restores.UntilAsync("one", AwaitingConfirmation);
    }

    /// <summary>Gives the KvRestore and its cluster what the operator of 10.6.0 has written for the annotation.
    /// </summary>
    private static void MarkAsOfAnnotation(Harness world)
    {
        string request = $"snapshot=daily,confirm={world.Cluster!.Uid()}";
        world.Api.Change<V1KvRestore>("one", restore => restore.SetAnnotation(Names.Recover, request));
        world.Change(cluster =>
        {
            cluster.SetAnnotation(Names.Recover, request);
            cluster.Status.Recovery?.Request = request;
            cluster.Status.RecoverRequest = new KvRetiredStatus
            {
                UnknownFields = new Dictionary<string, JsonElement>
                {
                    ["handled"] = JsonElement.Parse("""["0123456789ab"]"""),
                },
            };
        });
    }

    private static IEnumerable<string?> RefusalsOf(Harness world) => (world.Cluster!.Status.Problems ?? [])
        .Where(each => each.Reason == "RecoveryRefused").Select(each => each.Message);

    private static Task AnnotateAsync(Harness world, string? request)
    {
        world.Change(cluster => cluster.SetAnnotation(Names.Recover, request));
        return world.RunAsync(minutes: 3);
    }

    /// <summary>Keeps members from running for two minutes, with intact volumes.</summary>
    private static Task StopAsync(Harness world, params string[] members)
    {
        foreach (string member in members)
            world.Kubelet.Problems[member] = PodProblem.NotStarting;
        return world.RunAsync(minutes: 2);
    }

    private static void AssertUntouched(Harness world, RestorePhase phase)
    {
        Assert.Equal(phase, world.Restores["one"].Status.Phase);
        Assert.Equal((0, "Running"), (world.CallFaultInjector.CountOf("delete V1Pod"), world.Cluster!.Status.Phase));
        Assert.Null(world.ClaimOf("demo-3"));
    }
}
