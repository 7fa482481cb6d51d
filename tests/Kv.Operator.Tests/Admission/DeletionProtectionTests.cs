using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ControlPlane;
using static System.StringComparison;

namespace Kv.Operator.Tests.Admission;

/// <summary>The chart's admission policies, enforced by a real API server.</summary>
[Kubernetes(KubernetesAttribute.Own)]
public sealed class DeletionProtectionTests(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    [Fact]
    public async Task A_protected_cluster_and_its_namespace_cannot_be_deleted_until_the_field_is_turned_off()
    {
        Assert.SkipWhen(UpstreamControlPlane.Folder is null, "The sandbox has no admission policies.");
        using var helm = new Helm();
        string policies = await helm.RunAsync(
            "template", site.Space, ChartFiles.Operator,
            "--show-only", "templates/deletion-protection.yaml", "--kube-version", "1.30.0");
        await site.Kubectl.RunWithAsync(policies, "apply", "--server-side", "-f", "-");
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(
            site, "demo", spec => (spec.Replicas, spec.DeletionProtection) = (1, true));
        await cluster.UntilAsync("be protected", current => ScenarioCluster.IsTrue(current, "DeletionProtected"));

        Assert.Contains(
            "demo is protected",
            await site.Kubectl.FailAsync(null, "delete", "kvc", "--all", "-n", site.Space), Ordinal);
        await site.UntilAsync("the namespace's protection", async () =>
            (await site.Kubectl.TryAsync(["delete", "namespace", site.Space, "--dry-run=server"])).Error
                .Contains("holds the protected KvCluster demo", Ordinal));
        await site.Kubectl.RunAsync("delete", "namespace", "kube-node-lease", "--dry-run=server");

        await cluster.ChangeAsync("""{"deletionProtection":false}""");
        await site.Kubectl.RunAsync("delete", "kvc", "demo", "-n", site.Space, "--dry-run=server");
    }
}
