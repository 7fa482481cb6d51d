using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Containers that the kernel kills for memory, and containers that a service mesh adds.</summary>
public sealed class ContainerTests : RealNodeTest
{
    private const string Sidecar = "istio-proxy";
    private const string CrashFile = "/dev/shm/crash"; // all containers of a pod share this folder

    // The kernel kills the largest process of a container. Each of these is smaller than the member.
    private const string ExhaustMemory = "for i in $(seq 100); do dd if=/dev/zero bs=2M | sleep 50 & done; wait";

    private static readonly int CrashesMax = new PlanTimeouts().CrashesMax;

    // Long enough for the operator to react, and shorter than the 30 s after which the liveness probe fails.
    private static readonly TimeSpan Reaction = TimeSpan.FromSeconds(20);

    [RealFact]
    public async Task An_OOM_kill_costs_no_write_and_no_volume()
    {
        await using ScenarioCluster cluster = await CreateAsync(3, spec => spec.Resources = MemoryLimit("128Mi"));
        await cluster.UntilReadyAsync();
        string member = $"{cluster.Name}-1";
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1);

        Assert.True(await SurvivesOomKillAsync(cluster, member), "The OOM kill replaced the member.");

        Assert.Equal("OOMKilled", ScenarioCluster.NodeOf(cluster.PodOf(member))!.LastState?.Terminated?.Reason);
        await cluster.UntilReadyAsync();
        await load.MustHoldAsync();
    }

    [RealFact]
    [OutsideGate("RepairTests and LifecycleTests simulate repeated OOM kills.")]
    public async Task Repeated_OOM_kills_do_not_cost_a_member_its_volume()
    {
        await using ScenarioCluster cluster = await CreateAsync(3, spec => spec.Resources = MemoryLimit("128Mi"));
        await cluster.UntilReadyAsync();
        string member = $"{cluster.Name}-1";

        // The operator may miss a quick restart, so it gets many chances to misjudge one.
        int kills = 0;
        bool isKept = true;
        for (; isKept && kills < 3 * CrashesMax; kills++)
            isKept = await SurvivesOomKillAsync(cluster, member);

        Assert.InRange(kills, CrashesMax, int.MaxValue);
        Assert.True(isKept, $"{member} was replaced after {kills} OOM kills.");
    }

    [RealFact]
    [OutsideGate("The tests of snapshots simulate a sidecar.")]
    public async Task A_snapshot_completes_beside_a_healthy_sidecar()
    {
        await InjectSidecarsAsync();
        await using ScenarioCluster cluster = await CreateAsync(1);
        await cluster.UntilReadyAsync();
        Assert.Equal(Sidecar, Assert.Single(cluster.Pods).Status.ContainerStatuses![0].Name);

        string snapshot = await StartSnapshotAsync(cluster);
        await UntilAsync("the snapshot's container to succeed", async () =>
            await IsDoneAsync(snapshot)
            || await KubectlAsync("get", "pods", "-o", "jsonpath={..state.terminated.exitCode}") == "0");

        bool isNoticed = await HappensWithinAsync(Reaction, () => IsDoneAsync(snapshot));
        Assert.True(isNoticed, "The snapshot's container succeeded, but the KvSnapshot is not done.");
    }

    [RealFact]
    [OutsideGate("RepairTests simulates a crashing sidecar.")]
    public async Task A_crashing_sidecar_does_not_cost_a_member_its_volume()
    {
        await InjectSidecarsAsync();
        await using ScenarioCluster cluster = await CreateAsync(3);
        await cluster.UntilReadyAsync();
        string member = $"{cluster.Name}-1";

        await KubectlAsync("exec", member, "-c", "kv-node", "--", "touch", CrashFile);
        await cluster.UntilPodsAsync("have a crashing sidecar", pods => pods.Any(pod =>
            pod.Status.ContainerStatuses?[0] is { Name: Sidecar } sidecar && sidecar.RestartCount >= CrashesMax));
        Assert.Equal(0, ScenarioCluster.NodeOf(cluster.PodOf(member))!.RestartCount);

        // A member behind a crashed proxy does not answer. This sidecar carries no traffic, so the member is suspended.
        await cluster.SuspendAsync(member);
        bool isReplaced = await HappensWithinAsync(Reaction, () => IsReplacedAsync(cluster, member));

        Assert.False(isReplaced, $"{member} was replaced although only its sidecar had crashed.");
    }

    [RealFact]
    [OutsideGate("SidecarTests simulates this.")]
    public async Task A_sidecar_with_a_wrong_image_is_reported_and_taken_back()
    {
        await using ScenarioCluster cluster = await CreateAsync(1);
        await cluster.UntilReadyAsync();

        await cluster.ChangeAsync("""{"pod":{"containers":[{"name":"beside","image":"localhost/mistyped:1"}]}}""");

        await cluster.UntilAsync(
            "report the sidecar", current => current.Status.Problems?.Any(
                each => each is { Reason: "SidecarFailing", Urgency: "Now" }) == true);
        await cluster.UntilAsync(
            "serve with the old settings",
            current => current.Status is { ReadyReplicas: 1, Problems: [{ Reason: "RolloutStalled" }, ..] });
        Assert.Single(Assert.Single(cluster.Pods).Spec.Containers);
    }

    private async Task<bool> SurvivesOomKillAsync(ScenarioCluster cluster, string member)
    {
        int restarts = ScenarioCluster.NodeOf(cluster.PodOf(member))!.RestartCount;
        bool IsBack(V1Pod pod) =>
            pod.Name() == member && ScenarioCluster.NodeOf(pod) is { Ready: true } node && node.RestartCount > restarts;

        await Site.Kubectl.TryAsync(["exec", "--namespace", Site.Space, member, "--", "sh", "-c", ExhaustMemory]);
        await UntilAsync(
            $"{member} to restart", async () => cluster.Pods.Any(IsBack) || await IsReplacedAsync(cluster, member));
        return !await IsReplacedAsync(cluster, member);
    }

    /// <summary>Appends a container to every new pod of the namespace. The kubelet sorts its status first.</summary>
    private async Task InjectSidecarsAsync()
    {
        await ApplyAsync($$"""
            apiVersion: admissionregistration.k8s.io/v1beta1
            kind: MutatingAdmissionPolicy
            metadata: { name: {{Site.Space}} }
            spec:
              failurePolicy: Fail
              reinvocationPolicy: Never
              matchConstraints:
                namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: {{Site.Space}} } }
                resourceRules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
              mutations:
              - patchType: JSONPatch
                jsonPatch:
                  expression: |
                    [JSONPatch{ op: "add", path: "/spec/containers/-", value: Object.spec.containers{
                      name: "{{Sidecar}}",
                      image: object.spec.containers[0].image,
                      command: ["sh", "-c", "trap exit TERM; until [ -e {{CrashFile}} ]; do sleep 1; done; exit 1"]
                    } }]
            ---
            apiVersion: admissionregistration.k8s.io/v1beta1
            kind: MutatingAdmissionPolicyBinding
            metadata: { name: {{Site.Space}} }
            spec: { policyName: {{Site.Space}} }
            """);
        string[] trial = ["run", "trial", "--namespace", Site.Space, "--image=none", "--dry-run=server", "-o", "json"];
        await UntilAsync("the policy to take effect", async () =>
            (await Site.Kubectl.TryAsync(trial)).Output.Contains(Sidecar, StringComparison.Ordinal));
    }
}
