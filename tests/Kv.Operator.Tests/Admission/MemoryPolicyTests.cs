using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Clusters.Acting;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Resources;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.ControlPlane;
using Kv.Testing;

namespace Kv.Operator.Tests.Admission;

/// <summary>The default memory settings under the admission plugins of Kubernetes.</summary>
[Kubernetes(KubernetesAttribute.Own)]
public sealed class MemoryPolicyTests(ApiServerFixture fixture) : IClassFixture<ApiServerFixture>
{
    [Theory]
    [InlineData("LimitRange", "limits: [{ type: Container, default: { memory: 600Mi } }]", "600Mi")]
    [InlineData("LimitRange", "limits: [{ type: Container, max: { memory: 1Gi } }]", "1Gi")]
    [InlineData("ResourceQuota", "hard: { limits.memory: 3Gi }", "2Gi")]
    [InlineData("ResourceQuota", "hard: { pods: 0 }, scopes: [NotBestEffort]", null)]
    public async Task A_member_gets_a_limit_that_its_namespace_admits(string kind, string spec, string? limit)
    {
        Assert.SkipWhen(UpstreamControlPlane.Folder is null, "The sandbox has no quotas or LimitRanges.");
        string space = await fixture.NamespaceAsync();
        await fixture.Kubectl.RunWithAsync(
            $"apiVersion: v1\nkind: {kind}\nmetadata: {{ name: policy }}\nspec: {{ {spec} }}",
            "create", "-n", space, "-f", "-");
        using var folder = new TempDirectory();
        Kubeconfig.Write(folder["config"], fixture.Server.Url, fixture.Server.AuthorityPem, SharedApiServer.AdminToken);
        using var metrics = new RuntimeMetrics();
        using var client = new KubernetesApiClient(
            KubernetesClientConfiguration.BuildConfigFromConfigFile(folder["config"]), metrics);
        await Eventually.IsAsync(async () =>
            (await client.ListAsync<V1ResourceQuota>(space)).All(quota => quota.Status.Used is not null));
        ClusterLayout layout = GoldenTests.Layout("small");
        layout.Cluster.Metadata.NamespaceProperty = space;
        V1Pod pod = MemberPod.Build(layout, "demo-0", PodStart.FormCluster, "", isServing: false);
        ObservedVolume[] volumes = [new("demo-0", "uid", "1") { HasDefaultMemory = true }];

        // The plugins read the policy from a cache, which may lag.
        await Eventually.IsAsync(async () =>
        {
            V1Pod chosen = await new DefaultMemory(client).AddAsync(pod, layout, volumes, CancellationToken.None);
            try
            {
                V1Pod admitted = await client.CreateAsync(chosen, new WriteOptions { DryRun = true });
                return admitted.Spec.Containers[0].Resources.Limits?["memory"].ToString() == limit;
            }
            catch (KubernetesException exception) when (exception.IsForbidden)
            {
                return false;
            }
        });
    }
}
