using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Settings have worked only when a member takes writes with them.</summary>
[Quick]
public sealed class LoweredLimitTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_memory_limit_below_the_data_is_taken_back_from_the_first_member(int replicas)
    {
        using Harness world = await StartAsync(replicas);
        string[] before = UidsOf(world);

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "96Mi"));
        await world.RunAsync(minutes: 3);

        Assert.Equal(replicas - 1, before.Intersect(UidsOf(world)).Count());
        Assert.DoesNotContain(world.Api.All<V1Pod>(), pod => world.Members.Limits.IsMemoryFull(pod.Name()));
        Assert.Matches("spec.resources.* does not fit the lower memory limit", world.Cluster!.Status.Message);
    }

    [Fact]
    public async Task A_member_whose_memory_fills_after_it_was_stable_goes_back_too()
    {
        using Harness world = await StartAsync(replicas: 3);
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "256Mi"));
        await world.StepUntilAsync(() => world.Cluster!.Status.Members!.DistinctBy(line => line.Served).Count() == 2);

        world.Members.Limits.MemoryBytes = 300L << 20;
        await world.RunAsync(minutes: 3);

        Assert.DoesNotContain(world.Api.All<V1Pod>(), pod => world.Members.Limits.IsMemoryFull(pod.Name()));
        Assert.Equal("RolloutStalled", SitePair.ReasonOf(world, "Degraded"));
    }

    [Fact]
    public async Task A_higher_limit_reaches_all_members_even_if_it_is_still_too_low()
    {
        using Harness world = await StartAsync(replicas: 3);
        world.Members.Limits.MemoryBytes = 4L << 30;

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "2Gi"));
        await world.RunAsync(minutes: 3);

        Assert.Equal("AllUpdated", SitePair.ReasonOf(world, "MembersUpdated"));
        Assert.Equal("StoreFull", SitePair.ReasonOf(world, "Degraded"));
    }

    [Fact]
    public async Task Settings_that_were_withdrawn_reach_no_further_member()
    {
        using Harness world = await StartAsync(replicas: 3);
        world.Members.Limits.MemoryBytes = 3L << 29;
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "2Gi"));
        await world.StepUntilAsync(() => world.Cluster!.Status.Members!.DistinctBy(line => line.Served).Count() == 2);

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "1Gi"));
        await world.RunAsync(minutes: 3);

        Assert.InRange(world.Api.All<V1Pod>().Count(pod => world.Members.Limits.IsMemoryFull(pod.Name())), 2, 3);
    }

    [Fact]
    public async Task A_quota_below_the_database_reaches_no_member_until_the_data_has_shrunk()
    {
        using Harness world = await StartAsync(replicas: 3);
        string[] before = UidsOf(world);

        world.Change(cluster => cluster.Spec.Storage.Quota = "100Mi");
        await world.RunAsync(minutes: 2);
        Assert.Equal(before, UidsOf(world));
        Assert.Contains("larger than the new quota", world.Cluster!.Status.Message, Ordinal);

        // The members still have the old quota, so an alarm is judged by that one.
        world.Members.Alarms.Add(new ObservedAlarm(world.Members.Leader, AlarmKind.NoSpace));
        world.Api.MarkDeleted<V1Pod>("demo-1");
        await world.RunAsync(minutes: 1);
        Assert.True(world.Members is { Limits.TakesWrites: true, Alarms: [] }, world.Tell());

        world.Members.Limits.DatabaseBytes = 50L << 20;
        await world.SettleAsync();
    }

    [Theory]
    [InlineData(280, "AllUpdated")]
    [InlineData(450, "Outdated")]
    public async Task A_ResourceQuota_must_have_room_only_for_the_result_and_holds_up_no_volume(int mebi, string reason)
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("250Mi", "1Gi"));
        await world.SettleAsync();
        world.Api.Forbids = made => made is V1Pod pod ? ExceededQuota(world, pod, limit: 900) : null;
        AddQuota(world, "requests.memory", used: "750Mi", hard: "900Mi");

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory($"{mebi}Mi", "1Gi"));
        world.Change(cluster => cluster.Spec.Storage.Size = "40Gi");
        await world.RunAsync(minutes: 8);
        string version = world.Cluster!.ResourceVersion();
        await world.RunAsync(minutes: 1);

        Assert.Equal((reason, 3), (SitePair.ReasonOf(world, "MembersUpdated"), world.Cluster!.Status.ReadyReplicas));
        Assert.Equal("AllBound", SitePair.ReasonOf(world, "StorageReady"));
        Assert.Equal(version, world.Cluster.ResourceVersion());
    }

    [Theory]
    [InlineData("280Mi", 0)]
    [InlineData("450Mi", 3)]
    public async Task Behind_a_full_quota_of_pods_the_other_quotas_decide(string request, int untouched)
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("250Mi", "1Gi"));
        await world.SettleAsync();
        string[] before = UidsOf(world);
        AddQuota(world, "pods", used: "3", hard: "3");
        AddQuota(world, "memory", used: "750Mi", hard: "900Mi");
        world.Api.Forbids = made => made is V1Pod && UidsOf(world).Length == 3 ? "exceeded quota: pods" : null;

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory(request, "1Gi"));
        await world.RunAsync(minutes: 4);

        Assert.Equal((untouched, 3), (before.Intersect(UidsOf(world)).Count(), world.Cluster!.Status.ReadyReplicas));
    }

    [Fact]
    public async Task An_injected_sidecar_does_not_count_as_room_for_a_larger_member()
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("250Mi", "1Gi"));
        await world.SettleAsync();
        string[] before = UidsOf(world);
        var sidecar = new V1Container
        {
            Name = "proxy",
            Resources = new() { Requests = new Dictionary<string, ResourceQuantity> { ["memory"] = "128Mi" } },
        };
        foreach (V1Pod pod in world.Api.All<V1Pod>())
            world.Api.Change<V1Pod>(pod.Name(), stored => stored.Spec.Containers.Add(sidecar));
        AddQuota(world, "requests.memory", used: "1134Mi", hard: "1300Mi");
        world.Api.Forbids = made => made is V1Pod ? "exceeded quota: memory" : null;

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("450Mi", "1Gi"));
        await world.RunAsync(minutes: 4);

        Assert.Equal(before, UidsOf(world));
        Assert.Contains("exceeded quota", world.Cluster!.Status.Message, Ordinal);
    }

    [Fact]
    public async Task If_the_operator_may_not_list_quotas_the_status_names_that_right()
    {
        using var world = new Harness();
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("250Mi", "1Gi"));
        await world.SettleAsync();
        string[] before = UidsOf(world);
        world.Api.Forbids = made => made is V1Pod pod ? ExceededQuota(world, pod, limit: 900) : null;
        world.Api.Unlistable = typeof(V1ResourceQuota);

        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("280Mi", "1Gi"));
        await world.RunAsync(minutes: 4);

        Assert.Equal(before, UidsOf(world));
        Assert.Contains("cannot list V1ResourceQuota", world.Cluster!.Status.Message, Ordinal);
    }

    private static void AddQuota(Harness world, string resource, string used, string hard) =>
        world.Api.Add(new V1ResourceQuota
        {
            Metadata = new() { Name = resource, NamespaceProperty = "default" },
            Status = new()
            {
                Used = new Dictionary<string, ResourceQuantity> { [resource] = used },
                Hard = new Dictionary<string, ResourceQuantity> { [resource] = hard },
            },
        });

    /// <summary>In the words of the API server.</summary>
    private static string? ExceededQuota(Harness world, V1Pod pod, long limit)
    {
        static long RequestOf(V1Pod each) => each.Spec.Containers[0].Resources.Requests["memory"].ToInt64() >> 20;
        long used = world.Api.All<V1Pod>().Sum(RequestOf);
        return used + RequestOf(pod) <= limit
            ? null
            : $"pods \"{pod.Name()}\" is forbidden: exceeded quota: memory, " +
                $"requested: requests.memory={RequestOf(pod)}Mi, used: requests.memory={used}Mi, " +
                $"limited: requests.memory={limit}Mi";
    }

    private static string[] UidsOf(Harness world) =>
        [.. world.Api.All<V1Pod>().Where(pod => pod.GetLabel(Names.Member) is not null).Select(pod => pod.Uid())];

    private static async Task<Harness> StartAsync(int replicas)
    {
        var world = new Harness(replicas, isCacheBehind: true);
        (world.Members.Limits.MemoryBytes, world.Members.Limits.DatabaseBytes) = (200L << 20, 200L << 20);
        world.Change(cluster => cluster.Spec.Resources = Mistakes.Memory("64Mi", "1Gi"));
        await world.SettleAsync();
        return world;
    }
}
