using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Reads the audit log of a cluster that only our own programs use. A <see cref="ScenarioCluster"/> would
/// call the members without a login.</summary>
public sealed class AuditScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    private const string Name = "audited";

    [Fact]
    [OutsideGate("OwnRefusalTests checks that a login precedes the call that needs it.")]
    public async Task Growth_a_rollout_a_new_password_and_a_snapshot_cause_no_refusal()
    {
        site.Operator.Start();
        await ApplyAsync(logLevel: "Info");
        await MustHaveNoRefusalAsync();

        await site.Operator.KillAsync();
        site.Operator.Start();
        await ApplyAsync(logLevel: "Warn");
        await RenewPasswordAsync();
        var claim = new ClaimDestination { ClaimName = await site.NewClaimAsync("backups") };
        await site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = Name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec { Cluster = Name, Destination = { PersistentVolumeClaim = claim } },
        });
        Assert.True(SnapshotReport.IsGood(await site.UntilOverAsync(Name)));

        await MustHaveNoRefusalAsync();
    }

    private async Task ApplyAsync(string logLevel)
    {
        string manifests = $$"""
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: {{Name}} }
            spec:
              replicas: 3
              storage: { size: 1Gi }
              auth: { enabled: true }
              options: { logLevel: {{logLevel}} }
              pod: { flags: [--audit-log-output=stdout] }
            ---
            apiVersion: kvoperator.io/v1
            kind: KvUser
            metadata: { name: shop }
            spec: { cluster: {{Name}} }
            """;
        await site.Kubectl.RunWithAsync(manifests, "apply", "-n", site.Space, "-f", "-");
        await site.UntilAsync("the cluster to be ready", async () =>
            ScenarioCluster.IsReady((await site.Client.GetAsync<V1KvCluster>(Name, site.Space))!));
        await UserClient.UntilAsync(site, "shop");
    }

    private async Task RenewPasswordAsync()
    {
        DateTime? before = (await UserClient.UntilAsync(site, "shop")).Status.IssuedAt;
        await site.Kubectl.RunAsync("annotate", "-n", site.Space, "kvu/shop", $"{Names.RenewPassword}=1");
        await site.UntilAsync(
            "a new password", async () => (await UserClient.UntilAsync(site, "shop")).Status.IssuedAt != before);
    }

    private async Task MustHaveNoRefusalAsync()
    {
        List<string> lines = [];
        foreach (KvMemberStatus member in (await site.Client.GetAsync<V1KvCluster>(Name, site.Space))!.Status.Members!)
            lines.AddRange((await site.Kubectl.RunAsync("logs", "-n", site.Space, member.Name)).Split('\n'));
        Assert.Contains(lines, line => line.Contains("Auth.Authenticate", Ordinal));
        List<string> refused = lines.FindAll(line => line.Contains("\"result\":\"refused\"", Ordinal));
        Assert.True(refused.Count == 0, string.Join('\n', refused));
    }
}
