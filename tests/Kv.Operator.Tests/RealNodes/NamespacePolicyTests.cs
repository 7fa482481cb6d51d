using Etcdserverpb;
using Google.Protobuf;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Namespaces whose administrator restricts what pods may use and do.</summary>
[OutsideGate("GoldenTests checks the security context, and RefusalTests simulates quotas.")]
public sealed class NamespacePolicyTests : RealNodeTest
{
    [RealFact]
    public async Task Members_snapshots_and_restores_run_under_restricted_pod_security_and_a_quota()
    {
        await SetQuotaAsync("limits.memory=4Gi,requests.cpu=2,requests.storage=3Gi");
        await ApplyAsync("""
            apiVersion: v1
            kind: LimitRange
            metadata: { name: defaults }
            spec:
              limits: [{ type: Container, default: { memory: 256Mi }, defaultRequest: { cpu: 10m } }]
            """);
        await KubectlAsync("label", "namespace", Site.Space, "pod-security.kubernetes.io/enforce=restricted");
        await UntilPlainPodIsRejectedAsync("violates PodSecurity");

        await using ScenarioCluster cluster = await CreateAsync(1);
        await BackUpAndRestoreAsync(cluster);

        Assert.Equal(256 << 20, Assert.Single(cluster.Pods).Spec.Containers![0].Resources!.Limits!["memory"].ToInt64());
    }

    [RealFact]
    public async Task A_snapshot_completes_under_a_quota_without_default_limits()
    {
        await SetQuotaAsync("limits.memory=4Gi");
        await using ScenarioCluster cluster = await CreateAsync(1, spec => spec.Resources = MemoryLimit("256Mi"));
        await cluster.UntilReadyAsync();

        string snapshot = await StartSnapshotAsync(cluster);
        await UntilAsync("the snapshot, or the rejection of its pod", async () =>
            await IsDoneAsync(snapshot)
            || (await KubectlAsync("get", "events", "--field-selector=reason=FailedCreate,involvedObject.kind=Job"))
                .Contains("must specify limits.memory", StringComparison.Ordinal));

        Assert.True(await IsDoneAsync(snapshot), "The snapshot's pod was rejected.");
    }

    private async Task SetQuotaAsync(string limits)
    {
        await KubectlAsync("create", "quota", "team", $"--hard={limits}");
        await UntilPlainPodIsRejectedAsync("must specify limits.memory");
    }

    private Task UntilPlainPodIsRejectedAsync(string error) => UntilAsync("the policy to take effect", async () =>
        (await Site.Kubectl.TryAsync(["run", "trial", "--namespace", Site.Space, "--image=none", "--dry-run=server"]))
            .Error.Contains(error, StringComparison.Ordinal));

    private async Task BackUpAndRestoreAsync(ScenarioCluster cluster)
    {
        await cluster.UntilReadyAsync();
        var key = ByteString.CopyFromUtf8("key");
        await cluster.AskAsync(
            invoker => new KV.KVClient(invoker).PutAsync(new PutRequest { Key = key }), ScenarioCluster.WaitTimeout);
        string snapshot = await StartSnapshotAsync(cluster);
        await UntilAsync("the snapshot", () => IsDoneAsync(snapshot));
        await using ScenarioCluster restored = await CreateAsync(1, spec =>
            spec.Bootstrap = new BootstrapSpec { FromSnapshot = new SnapshotSource { Name = snapshot } });
        await restored.UntilReadyAsync();
        RangeResponse response = await restored.AskAsync(
            invoker => new KV.KVClient(invoker).RangeAsync(new RangeRequest { Key = key }),
            ScenarioCluster.WaitTimeout);
        Assert.Single(response.Kvs);
    }
}
