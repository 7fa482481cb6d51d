using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A pod that does not start is reported, and keeps its volume.</summary>
[OutsideGate("ContainerErrorTests and ReasonTests simulate pods that do not start.")]
public sealed class HeldPodTests : RealNodeTest
{
    private const string StuckSidecar = """
        JSONPatch{ op: "add", path: "/spec/initContainers", value: [] },
        JSONPatch{ op: "add", path: "/spec/initContainers/-", value: Object.spec.initContainers{
          name: "mesh", image: object.spec.containers[0].image, restartPolicy: "Always",
          command: ["sh", "-c", "trap exit TERM; while true; do sleep 1; done"],
          startupProbe: Object.spec.initContainers.startupProbe{
            exec: Object.spec.initContainers.startupProbe.exec{ command: ["sh", "-c", "echo no mesh; exit 1"] },
            periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 1000 } } }
        """;

    // The kubelet mounts only the volumes that a container uses.
    private const string MissingMount = """
        JSONPatch{ op: "add", path: "/spec/volumes/-", value:
          Object.spec.volumes{ name: "extra", secret: Object.spec.volumes.secret{ secretName: "absent" } } },
        JSONPatch{ op: "add", path: "/spec/containers/0/volumeMounts/-", value:
          Object.spec.containers.volumeMounts{ name: "extra", mountPath: "/extra" } }
        """;

    private static readonly TimeSpan Report = TimeSpan.FromSeconds(75);

    [RealFact]
    public Task A_native_sidecar_that_never_starts_is_reported_in_the_words_of_the_kubelet() =>
        HoldPodAsync(StuckSidecar, "Startup probe failed: no mesh");

    [RealFact]
    public Task A_mount_that_fails_is_reported_in_the_words_of_the_kubelet() =>
        HoldPodAsync(MissingMount, "secret \"absent\" not found");

    private async Task HoldPodAsync(string patch, string cause)
    {
        await using ScenarioCluster cluster = await CreateAsync(3);
        string[] before = IdsOf(await cluster.UntilReadyAsync());
        string member = $"{cluster.Name}-1";
        string volume = await Site.VolumeOfAsync($"data-{member}");

        await PodMutation.AddAsync(Site, "1", patch);
        await KubectlAsync("delete", "pod", member);
        V1KvCluster held = await cluster.UntilAsync(
            "quote the kubelet", current => current.Status.Message!.Contains(cause, StringComparison.Ordinal), Report);
        Assert.Contains(held.Status.Conditions!, each => each is { Type: "Degraded", Reason: "PodNotStarting" });

        await PodMutation.RemoveAsync(Site, "1");
        await KubectlAsync("delete", "pod", member);
        Assert.Equal(before, IdsOf(await cluster.UntilReadyAsync()));
        Assert.Equal(volume, await Site.VolumeOfAsync($"data-{member}"));
    }

    private static string[] IdsOf(V1KvCluster cluster) => [.. cluster.Status.Members!.Select(line => line.Id!)];
}
