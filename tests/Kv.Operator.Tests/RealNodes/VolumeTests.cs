using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Volumes that a real kubelet mounts for a process that is not root.</summary>
[OutsideGate("StorageChangeTests simulates changes of volumes.")]
public sealed class VolumeTests : RealNodeTest
{
    [RealFact]
    public async Task An_unwritable_volume_is_reported_in_words_and_used_once_it_is_writable()
    {
        await using ScenarioCluster cluster = await CreateAsync(1, spec => spec.Storage.StorageClassName = "root-only");
        V1KvCluster failing = await cluster.UntilAsync("name the path that it cannot write", current =>
            CrashMessageOf(current).Contains("/var/lib/kv", StringComparison.Ordinal));
        Assert.False(ScenarioCluster.IsTrue(failing, "Available"));

        string folder = await Site.VolumeOfAsync($"data-{cluster.Name}-0");
        File.SetUnixFileMode(folder, File.GetUnixFileMode(folder) | UnixFileMode.OtherWrite);
        await cluster.UntilReadyAsync();

        string message = CrashMessageOf(failing);
        Assert.False(message.Contains("{\"", StringComparison.Ordinal), $"The status says '{message}'.");
    }

    [RealFact]
    public async Task A_volume_gets_a_corrected_class_grows_without_a_restart_and_is_deleted_with_its_cluster()
    {
        string folder;

        // The default quota would grow with the volume, and that restarts the member.
        await using (ScenarioCluster cluster = await CreateAsync(
            1, spec => (spec.Storage.StorageClassName, spec.Storage.Quota) = ("typo", "512Mi")))
        {
            await cluster.UntilAsync(
                "report the unbound claim", current => ScenarioCluster.IsTrue(current, "Degraded"));
            await cluster.ChangeAsync("""{"storage":{"storageClassName":"standard"}}""");
            await cluster.UntilReadyAsync();
            string pod = cluster.Pods.Single().Uid();
            string claim = $"data-{cluster.Name}-0";
            folder = await Site.VolumeOfAsync(claim);

            await cluster.ChangeAsync("""{"storage":{"size":"2Gi"}}""");
            await cluster.UntilReadyAsync();

            var grown = await Site.Client.GetAsync<V1PersistentVolumeClaim>(claim, Site.Space);
            Assert.Equal(2L << 30, grown!.Status.Capacity!["storage"].ToInt64());
            Assert.Equal(folder, await Site.VolumeOfAsync(claim));
            Assert.Equal(pod, cluster.Pods.Single().Uid());

            await cluster.ChangeAsync("""{"storage":{"size":"1Gi"}}""");
            await cluster.UntilAsync("report that the volume cannot shrink", current =>
                current.Status.Conditions!.Any(each => each.Reason == "CannotShrink"));
        }

        await UntilAsync("the volume to be deleted", () => Task.FromResult(!Directory.Exists(folder)));
    }

    private static string CrashMessageOf(V1KvCluster cluster) => cluster.Status.Conditions?
        .FirstOrDefault(each => each is { Type: "Degraded", Reason: "PodCrashing" })?.Message ?? "";
}
