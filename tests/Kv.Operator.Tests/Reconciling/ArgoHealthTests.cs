using System.Diagnostics;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs the Argo CD health checks on objects that the reconcilers wrote. Like Argo CD, the test uses Lua 5.1
/// without its libraries.</summary>
public sealed class ArgoHealthTests
{
    [Fact]
    public async Task The_health_of_a_cluster_follows_its_life()
    {
        using var harness = new Harness();
        Task<string> HealthAsync() => HealthOfAsync(harness.Cluster!);
        Assert.StartsWith("Progressing: Waiting for the operator", await HealthAsync(), StringComparison.Ordinal);

        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Joining");
        Assert.StartsWith("Progressing: ", await HealthAsync(), StringComparison.Ordinal);
        await harness.SettleAsync();
        Assert.Equal("Healthy: The cluster is healthy and matches its spec.", await HealthAsync());

        harness.Change(cluster => cluster.Spec.Paused = true);
        Assert.StartsWith("Progressing: ", await HealthAsync(), StringComparison.Ordinal);
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Paused");
        Assert.StartsWith("Suspended: Reconciliation is paused", await HealthAsync(), StringComparison.Ordinal);

        harness.Change(cluster => (cluster.Spec.Paused, cluster.Spec.Storage.Quota) = (null, "much"));
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Invalid");
        Assert.StartsWith("Degraded: spec.storage.quota", await HealthAsync(), StringComparison.Ordinal);

        harness.Change(cluster => cluster.Spec.Storage.Quota = null);
        harness.Change(cluster => cluster.Spec.Hibernated = true);
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Hibernated");
        await harness.StepAsync();
        Assert.StartsWith("Suspended: The cluster is hibernated", await HealthAsync(), StringComparison.Ordinal);

        harness.Change(cluster => cluster.Spec.Hibernated = null);
        await harness.SettleAsync();
        foreach (V1Pod pod in harness.Api.All<V1Pod>())
            harness.Kubelet.Problems[pod.Name()] = PodProblem.Crashing;
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Unavailable");
        Assert.StartsWith("Degraded: ", await HealthAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "Healthy: The snapshot of revision 7 is stored and verified.")]
    [InlineData(true, "Degraded: The snapshot failed: the disk is on fire")]
    public async Task A_snapshot_progresses_until_it_is_done_or_has_failed(bool fails, string health)
    {
        using var harness = new SnapshotHarness { DoJobsFail = fails };
        harness.AddClaim();
        harness.AddSnapshot(SnapshotHarness.ToClaim());
        Assert.StartsWith("Progressing: ", await HealthOfAsync(harness.Only), StringComparison.Ordinal);

        await harness.StepAsync();

        Assert.Equal(health, await HealthOfAsync(harness.Only));
    }

    [Theory]
    [InlineData(1, UserStatus.Ready, "Progressing: Waiting for the operator to read the spec.")]
    [InlineData(2, UserStatus.Pending, "Progressing: Why.")]
    [InlineData(2, UserStatus.Ready, "Healthy: Why.")]
    [InlineData(2, "Invalid", "Degraded: Why.")]
    public async Task A_user_is_healthy_once_its_current_spec_is_ready(long observed, string phase, string health)
    {
        var user = new V1KvUser { Kind = "KvUser", Metadata = new V1ObjectMeta { Generation = 2 } };
        (user.Status.ObservedGeneration, user.Status.Phase, user.Status.Message) = (observed, phase, "Why.");

        Assert.Equal(health, await HealthOfAsync(user));
    }

    [Fact]
    public async Task Argo_CD_and_Flux_see_how_a_restore_ends()
    {
        using Harness world = await Scenario.Named("replace").PrepareAsync();
        Disasters.AddSnapshot(world);
        async Task ExpectAsync(string name, RestorePhase phase, string health, params string[] conditions)
        {
            await world.Restores.UntilAsync(name, phase);
            V1KvRestore restore = world.Restores[name];
            Assert.StartsWith(health, await HealthOfAsync(restore), StringComparison.Ordinal);
            Assert.Equal(
                conditions, restore.Status.Conditions!.Where(each => each.Status == "True").Select(each => each.Type));
        }

        world.Restores.Ask("early", SimulatedRestores.Daily, confirm: "plan-a");
        await ExpectAsync("early", RestorePhase.Refused, "Degraded", "Stalled");
        world.Restores.Ask("good", SimulatedRestores.Daily);
        await ExpectAsync("good", RestorePhase.AwaitingConfirmation, "Suspended");
        world.Restores.Confirm("good");
        await ExpectAsync("good", RestorePhase.Switching, "Progressing", "Reconciling");
        await ExpectAsync("good", RestorePhase.Done, "Healthy", "Complete");
        await world.SettleAsync();
        world.Restores.Failure = "the file is damaged";
        world.Restores.Ask("bad", SimulatedRestores.Daily);
        await ExpectAsync("bad", RestorePhase.Failed, "Degraded", "Stalled");
    }

    private static async Task<string> HealthOfAsync<TEntity>(TEntity entity)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        string yaml = await File.ReadAllTextAsync(Path.Combine(ChartFiles.Folder, "argocd-health.yaml"));
        string? script = YamlReader.Read(yaml)[0]
            .Text("data", $"resource.customizations.health.{Names.Group}_{entity.Kind}");
        string program = $$"""
            local check = assert(loadstring([==[{{script}}]==]))
            setfenv(check, { ipairs = ipairs, obj = {{ToLua(KubernetesJson.SerializeToNode(entity))}} })
            local health = check()
            io.write(health.status, ": ", health.message)
            """;
        return await Tool.RunAsync(new ProcessStartInfo("lua5.1", ["-e", program]), TimeSpan.FromSeconds(60));
    }

    private static string ToLua(JsonNode? node) => node switch
    {
        JsonObject map => $"{{{string.Join(", ", map.Select(each => $"['{each.Key}'] = {ToLua(each.Value)}"))}}}",
        JsonArray list => $"{{{string.Join(", ", list.Select(ToLua))}}}",
        JsonValue value when value.TryGetValue(out string? text) => $"[==[{text}]==]",
        _ => node?.ToJsonString() ?? "nil",
    };
}
