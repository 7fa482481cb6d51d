using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;

namespace Kv.Operator.Tests.Charts;

/// <summary>Upgrades a release whose cluster may have a larger quota than its values say.</summary>
public sealed class QuotaUpgradeTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>
{
    /// <param name="quota">Empty if the operator goes on with the quota in the status.</param>
    [Theory]
    [InlineData("--subresource=status", """{"status":{"defaultQuota":8053063680}}""", "7864320Ki")]
    [InlineData("--subresource=status", """{"status":{"defaultQuota":16106127360}}""", "")]
    [InlineData("--subresource=", """{"spec":{"storage":{"quota":"9Gi"}}}""", "9Gi")]
    public async Task An_upgrade_to_the_values_file_never_lowers_the_quota(string part, string patch, string quota)
    {
        await api.ClustersDefinedAsync();
        string space = $"--namespace={await api.NamespaceAsync()}";
        using var helm = new Helm(api.Kubectl.Kubeconfig);
        string[] release =
            ["demo", ChartFiles.Cluster, space, "-f", $"{ChartFiles.Cluster}/{ValuesFiles.ControlPlane}"];
        await helm.RunAsync(["install", .. release, "--set", "spec.storage.size=10Gi"]);
        await api.Kubectl.RunAsync("patch", "kvc/demo", space, part, "--type=merge", "-p", patch);

        await helm.RunAsync(["upgrade", .. release]);

        const string Sizes = "-ojsonpath={.spec.storage.size}/{.spec.storage.quota}";
        Assert.Equal($"20480Mi/{quota}", await api.Kubectl.RunAsync("get", "kvc/demo", space, Sizes));

        await helm.RunAsync(["upgrade", .. release, "--set", "spec.storage.size=40Gi"]);

        string ownQuota = quota == "7864320Ki" ? "" : quota;
        Assert.Equal($"40Gi/{ownQuota}", await api.Kubectl.RunAsync("get", "kvc/demo", space, Sizes));
    }

    /// <param name="before">The storage values of the installation, which does not use the production file.</param>
    /// <param name="own">The storage values that the upgrade sets on top of the production file.</param>
    [Theory]
    [InlineData("""{"size":"20480Mi","quota":"7864320Ki"}""", "{}", "20Gi/7.5Gi")]
    [InlineData("""{"size":"20480Mi","quota":"7864320Ki"}""", """{"size":"40Gi"}""", "40Gi/")]
    [InlineData("""{"size":"20Gi","quota":"9Gi"}""", "{}", "20Gi/9Gi")]
    [InlineData("""{"size":"20Gi"}""", """{"size":"20Gi"}""", "20Gi/")]
    [InlineData("""{"size":"40Gi","quota":"7.5Gi"}""", """{"size":"40Gi","quota":"7.5Gi"}""", "40Gi/7.5Gi")]
    public async Task An_upgrade_to_the_production_file_keeps_the_quota(string before, string own, string expected)
    {
        await api.ClustersDefinedAsync();
        string space = $"--namespace={await api.NamespaceAsync()}";
        using var helm = new Helm(api.Kubectl.Kubeconfig);
        await helm.RunAsync("install", "demo", ChartFiles.Cluster, space, $"--set-json=spec.storage={before}");
        if (!before.Contains("quota", StringComparison.Ordinal))
        {
            const string Default = """{"status":{"defaultQuota":16106127360}}"""; // The operator records 75% of 20Gi.
            await api.Kubectl.RunAsync(
                "patch", "kvc/demo", space, "--subresource=status", "--type=merge", "-p", Default);
        }

        string[] production = ValuesFiles.FlagsFor(ChartFiles.Cluster, ValuesFiles.Production);
        string ownValues = $$"""--set-json={"spec":{"storage":{{own}} } }""";
        await helm.RunAsync(["upgrade", "demo", ChartFiles.Cluster, space, .. production, ownValues]);

        const string Sizes = "-ojsonpath={.spec.storage.size}/{.spec.storage.quota}";
        Assert.Equal(expected, await api.Kubectl.RunAsync("get", "kvc/demo", space, Sizes));
    }
}
