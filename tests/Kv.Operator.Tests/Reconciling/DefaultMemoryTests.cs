using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class DefaultMemoryTests : IDisposable
{
    private readonly Harness _world = new(1);

    [Fact]
    public async Task Every_member_of_a_new_cluster_gets_a_limit_that_follows_the_quota()
    {
        await MustSettleWithAsync("256Mi/2Gi");

        _world.Change(cluster => (cluster.Spec.Replicas, cluster.Spec.Storage.Quota) = (3, "256Mi"));

        await MustSettleWithAsync("256Mi/1Gi");
    }

    [Fact]
    public async Task A_cluster_of_an_earlier_operator_is_not_restarted_and_never_gets_a_limit()
    {
        await _world.SettleAsync();
        _world.Api.Change<V1Pod>("demo-0", pod => pod.Spec.Containers[0].Resources = null);
        _world.Api.Change<V1PersistentVolumeClaim>(
            "data-demo-0", claim => claim.SetAnnotation(Names.DefaultMemory, null));
        _world.RestartOperator();
        await _world.RunAsync(minutes: 2);
        Assert.Equal(1, _world.Invariants.CreatedOf<V1Pod>());

        _world.Change(cluster => (cluster.Spec.Replicas, cluster.Spec.Storage.Quota) = (3, "256Mi"));

        await MustSettleWithAsync("/");
    }

    [Theory]
    [InlineData("requests: { memory: 4Gi }", "4Gi/")]
    [InlineData("limits: { memory: 200Mi }", "/200Mi")]
    [InlineData("limits: { cpu: 1 }", "256Mi/2Gi")]
    public async Task Memory_in_the_spec_wins(string resources, string expected)
    {
        _world.Change(cluster => cluster.Spec.Resources = Resources(resources));

        await MustSettleWithAsync(expected);
    }

    [Fact]
    public async Task The_default_of_a_LimitRange_wins()
    {
        _world.Api.Forbids = created =>
        {
            if (created is V1Pod pod)
                pod.Spec.Containers[0].Resources ??= Resources("limits: { memory: 600Mi }");
            return null;
        };

        await MustSettleWithAsync("/600Mi");
    }

    [Theory]
    [InlineData("/", "must specify limits.memory", "256Mi/2Gi")]
    [InlineData("256Mi/2Gi", "exceeded quota", "/")]
    public async Task The_pod_that_the_namespace_admits_is_created(string rejected, string error, string expected)
    {
        _world.Api.Forbids = created => created is V1Pod pod && MemoryOf(pod) == rejected ? error : null;

        await MustSettleWithAsync(expected);
    }

    public void Dispose() => _world.Dispose();

    private async Task MustSettleWithAsync(string requestAndLimit)
    {
        await _world.SettleAsync();
        Assert.Equal(
            Enumerable.Repeat(requestAndLimit, _world.Cluster!.Spec.Replicas),
            _world.Api.All<V1Pod>().Select(MemoryOf));
    }

    private static V1ResourceRequirements Resources(string yaml) =>
        KubernetesYaml.Deserialize<V1ResourceRequirements>(yaml);

    private static string MemoryOf(V1Pod pod)
    {
        V1ResourceRequirements? given = pod.Spec.Containers[0].Resources;
        return $"{given?.Requests?["memory"]}/{given?.Limits?["memory"]}";
    }
}
