using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Resources.Pods;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Changes of TLS, hibernation, log volumes and rollout windows, off their usual path.</summary>
[Quick]
public sealed class DayTwoTests
{
    private static TlsSpec Both => new() { Client = new ClientTlsSpec(), Peer = new PeerTlsSpec() };

    [Fact]
    public async Task A_change_of_TLS_can_be_withdrawn_after_any_step()
    {
        using var changing = new Harness();
        await changing.SettleAsync();
        changing.Change(cluster => cluster.Spec.Tls = Both);
        for (int events = 0; !changing.IsInDesiredState(); events = changing.Events.Count)
        {
            await changing.StepUntilAsync(() => changing.Events.Count > events || changing.IsInDesiredState());
            using Harness withdrawn = changing.Fork();
            withdrawn.Change(cluster => cluster.Spec.Tls = Ports.Plain);
            await withdrawn.SettleAsync();

            Assert.All(withdrawn.Members.Members, each => Assert.Equal("http", new Uri(each.PeerUrl).Scheme));
            Assert.Equal("Plain", withdrawn.Cluster!.Status.Tls!.Client!.Mode);
        }
    }

    [Fact]
    public async Task A_sleeping_cluster_keeps_its_volumes_for_a_day_and_wakes_with_the_same_members()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        ulong[] ids = [.. harness.Members.Members.Select(each => each.Id)];
        harness.Change(cluster => cluster.Spec.Hibernated = true);
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Hibernation?.Step == "Asleep");
        harness.Clock.Advance(TimeSpan.FromDays(1));
        await harness.RunAsync(minutes: 15);
        Assert.Empty(harness.Api.All<V1Pod>());

        harness.Change(cluster => cluster.Spec.Hibernated = false);
        await harness.SettleAsync();

        Assert.Equal(ids, harness.Members.Members.Select(each => each.Id));
        Assert.DoesNotContain(harness.Reasons, each => each.Reason is "QuorumLost" or "MemberReplacing");
    }

    [Fact]
    public async Task A_rollout_waits_for_its_window_and_a_repair_does_not()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        DateTimeOffset opens = harness.Clock.GetUtcNow().AddHours(3);
        harness.Change(cluster =>
        {
            cluster.Spec.RolloutWindows = [new RolloutWindow { Schedule = $"0 {opens.Hour} * * *", Duration = "2h" }];
            cluster.Spec.Pod = new() { Flags = ["--max-concurrent-streams=500"] };
        });
        string[] before = [.. harness.Api.All<V1Pod>().Select(pod => pod.Uid())];
        await harness.RunAsync(minutes: 5);
        Assert.Equal(before, harness.Api.All<V1Pod>().Select(pod => pod.Uid()));
        Assert.Contains("window", harness.Cluster!.Status.Message, StringComparison.Ordinal);

        harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1");
        await harness.StepUntilAsync(() => harness.Members.IsVoter("demo-3") && !harness.Members.IsVoter("demo-1"));
        Assert.Contains(harness.Api.All<V1Pod>(), pod => before.Contains(pod.Uid()));
        harness.Clock.Advance(opens - harness.Clock.GetUtcNow());
        await harness.RunAsync(minutes: 5);

        Assert.DoesNotContain(harness.Api.All<V1Pod>(), pod => before.Contains(pod.Uid()));
    }

    [Fact]
    public async Task A_member_that_loses_its_log_volume_is_replaced()
    {
        using var harness = new Harness();
        harness.Change(cluster => cluster.Spec.Storage.Log = new() { Size = "2Gi" });
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Running");

        harness.Api.MarkDeleted<V1PersistentVolumeClaim>("log-demo-1");
        await harness.RunAsync(minutes: 10);

        Assert.Equal(
            ["data-demo-0", "data-demo-2", "data-demo-3", "log-demo-0", "log-demo-2", "log-demo-3"],
            harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name()).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("""{"flags":["--force-new-cluster"]}""", "--force-new-cluster")]
    [InlineData("""{"flags":["--data-dir=/tmp"]}""", "--data-dir")]
    [InlineData("""{"containers":[{"name":"kv-node","image":"x"}]}""", "kv-node")]
    [InlineData("""{"volumes":[{"name":"data","emptyDir":{}}]}""", "data")]
    [InlineData("""{"securityContext":{"runAsUser":"root"}}""", "securityContext")]
    public async Task An_addition_that_would_break_the_pod_is_refused(string pod, string named)
    {
        using var harness = new Harness(1);
        await harness.SettleAsync();
        harness.Change(cluster =>
            cluster.Spec.Pod = JsonSerializer.Deserialize<PodSpec>(pod, Kv.Kubernetes.Json.KubernetesJson.Options));
        await harness.StepAsync();

        Assert.Equal("Invalid", harness.Cluster!.Status.Phase);
        Assert.Contains(named, harness.Cluster.Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_security_context_leaves_all_IDs_to_the_platform() => Assert.True(
        RestrictedProfile.OfPod(new KvClusterSpec { Pod = new() { SecurityContext = JsonElement.Parse("{}") } }) is
        { RunAsUser: null, RunAsGroup: null, FsGroup: null, RunAsNonRoot: true, SeccompProfile: not null });
}
