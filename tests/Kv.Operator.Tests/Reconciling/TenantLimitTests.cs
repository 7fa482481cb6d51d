using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.ToolPods;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A new or changed spec gets no access to a node, and a cluster that has such access keeps running.</summary>
[Quick]
public sealed class TenantLimitTests : IDisposable
{
    private const string Privileged =
        "pod: { containers: [{ name: c, image: a, securityContext: { privileged: true } }] }";

    private readonly Harness _world = new();

    private V1Condition Validity =>
        _world.Cluster!.Status.Conditions!.Single(each => each.Type == ConditionTypes.SpecValid);

    [Theory]
    [InlineData(Privileged, "privileged in the container c")]
    [InlineData("pod: { initContainers: [{ name: c, securityContext: { capabilities: { add: [ALL] } } }] }", "ALL")]
    [InlineData("pod: { containers: [{ name: c, securityContext: { procMount: Unmasked } }] }", "procMount")]
    [InlineData("pod: { containers: [{ name: c, ports: [{ containerPort: 1, hostPort: 22 }] }] }", "hostPort 22")]
    [InlineData("pod: { containers: [{ name: c, livenessProbe: { tcpSocket: { host: h, port: 1 } } }] }", "host h")]
    [InlineData("pod: { volumes: [{ name: v, hostPath: { path: / } }] }", "the hostPath volume v")]
    [InlineData("pod: { volumes: [{ name: v, nfs: { server: s, path: / } }] }", "the nfs volume v")]
    [InlineData("pod: { securityContext: { seccompProfile: { type: Unconfined } } }", "seccompProfile")]
    [InlineData("pod: { securityContext: { appArmorProfile: { type: Unconfined } } }", "appArmorProfile")]
    [InlineData("pod: { securityContext: { seLinuxOptions: { type: spc_t } } }", "SELinux")]
    [InlineData("pod: { securityContext: { windowsOptions: { hostProcess: true } } }", "hostProcess")]
    [InlineData("pod: { securityContext: { sysctls: [{ name: kernel.msgmax, value: x }] } }", "kernel.msgmax")]
    [InlineData("podMetadata: { annotations: { container.apparmor.security.beta.kubernetes.io/c: unconfined } }", "/c")]
    public async Task A_new_cluster_with_access_to_the_node_gets_no_pod(string settings, string named)
    {
        Apply(settings);
        MustGiveJobsNothing();

        await _world.RunAsync(minutes: 2);

        Assert.Empty(_world.Api.All<V1Pod>());
        Assert.All([named, "config.allowHostAccess"], text => Assert.Contains(text, Validity.Message, Ordinal));
        MustGiveJobsNothing();
    }

    [Fact]
    public async Task An_init_container_may_change_the_owner_of_the_volume_as_root()
    {
        Apply("""
            pod:
              volumes: [{ name: v, configMap: { name: v } }]
              initContainers:
                - { name: c, securityContext: { runAsUser: 0, runAsNonRoot: false, capabilities: { add: [CHOWN] } } }
            """);

        await _world.SettleAsync();

        Assert.Equal("True", Validity.Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_change_gains_no_access_and_does_not_stop_repairs(bool hadAccess)
    {
        await StartAsync(hadAccess ? Privileged : "");

        Apply(Privileged.Replace("image: a", "image: other", Ordinal));
        _world.Api.Remove<V1Pod>("demo-1");
        await _world.RunAsync(minutes: 5);

        Assert.Contains("config.allowHostAccess", Validity.Message, Ordinal);
        Assert.Equal(3, _world.Cluster!.Status.ReadyReplicas);
        Assert.DoesNotContain(
            _world.Api.All<V1Pod>().SelectMany(pod => pod.Spec.Containers), each => each.Image == "other");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stored_cluster_keeps_its_access_through_a_repair_and_a_scale_up(bool losesStatus)
    {
        await StartAsync(Privileged);
        string[] pods = [.. _world.Api.All<V1Pod>().Select(pod => pod.Uid()).Order()];
        if (losesStatus)
            _world.Change(cluster => cluster.Status = new());
        await _world.RunAsync(minutes: 2);
        Assert.Equal(pods, _world.Api.All<V1Pod>().Select(pod => pod.Uid()).Order());

        _world.Api.Remove<V1Pod>("demo-1");
        _world.Change(cluster => cluster.Spec.Replicas = 4);
        await _world.SettleAsync();

        Assert.Equal("True", Validity.Status);
        Assert.All(_world.Api.All<V1Pod>(), pod => Assert.Single(HostAccess.Of(pod)));
    }

    [Fact]
    public async Task A_stored_standby_keeps_its_access_when_another_field_changes()
    {
        using SitePair pair = await SitePair.StartAsync();

        // The simulated site starts no containers in trial pods.
        pair.Standby.Change(cluster => cluster.SetAnnotation("kvoperator.io/skip-standby-trial", "true"));
        Restart(pair.Standby, allowsHostAccess: true);
        pair.Standby.Change(cluster => cluster.Spec.Pod = KubernetesYaml.Deserialize<KvClusterSpec>(Privileged).Pod);
        await pair.StepAsync(3);
        pair.Standby.Change(cluster => cluster.Status.Settings = null); // as an earlier release leaves it
        Restart(pair.Standby, allowsHostAccess: false);
        await pair.StepAsync(3);

        pair.Standby.Change(cluster => cluster.Spec.Repair = new() { NodeTimeoutSeconds = 600 });
        await pair.StepAsync(3);
        await pair.UntilReadyAsync();
        await pair.SwitchAsync();

        Assert.Contains(pair.Standby.Api.All<V1Pod>(), pod => HostAccess.Of(pod).Length > 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_login_in_an_endpoint_is_refused_without_being_shown(bool hasFormed)
    {
        if (hasFormed)
            await _world.SettleAsync();

        var bucket = new S3Destination { Bucket = "b", Endpoint = "https://admin:hunter2@minio" };
        _world.Change(cluster => cluster.Spec.Upgrade = new() { Destination = new() { S3 = bucket } });
        await _world.RunAsync(minutes: 2);

        Assert.Contains("has a login in its URL", Validity.Message, Ordinal);
        Assert.Equal(hasFormed ? 3 : 0, _world.Api.All<V1Pod>().Count);
        Assert.DoesNotContain("hunter2", KubernetesJson.Serialize(_world.Cluster!.Status), Ordinal);
    }

    public void Dispose() => _world.Dispose();

    private static void Restart(Harness world, bool allowsHostAccess)
    {
        world.Defaults = world.Defaults with { AllowsHostAccess = allowsHostAccess };
        world.RestartOperator();
    }

    private void Apply(string settings)
    {
        KvClusterSpec spec = KubernetesYaml.Deserialize<KvClusterSpec>($"replicas: 3\n{settings}");
        _world.Change(cluster => (cluster.Spec.Pod, cluster.Spec.PodMetadata) = (spec.Pod, spec.PodMetadata));
    }

    private async Task StartAsync(string settings)
    {
        Restart(_world, allowsHostAccess: true);
        Apply(settings);
        await _world.SettleAsync();
        Restart(_world, allowsHostAccess: false);
    }

    private void MustGiveJobsNothing()
    {
        var layout = new ClusterLayout(_world.Cluster!, _world.Defaults);
        V1PodTemplateSpec job = ToolPod.Template(layout, new ToolLabel("key", "value"), serviceAccount: null);
        Assert.Empty(HostAccess.Of(new V1Pod { Metadata = job.Metadata, Spec = job.Spec }));
    }
}
