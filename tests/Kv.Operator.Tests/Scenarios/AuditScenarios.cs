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
        await ApplyAsync(replicas: 1, logLevel: "Info");
        await site.UntilAsync("the first login", async () => (await ReadLogsAsync()).Exists(IsLogin));

        // A call that is under way while authentication is being turned on has no token, so the member refuses it. The
        // manual allows for that. The cluster therefore grows only now, when no further call may be refused.
        List<string> refusedAtSwitch = (await ReadLogsAsync()).FindAll(IsRefusal);
        Assert.All(refusedAtSwitch, line => Assert.Contains("user name is empty", line, Ordinal));
        await ApplyAsync(replicas: 3, logLevel: "Info");
        await MustHaveNoRefusalExceptAsync(refusedAtSwitch);

        await site.Operator.KillAsync();
        site.Operator.Start();
        await ApplyAsync(replicas: 3, logLevel: "Warn");
        await RenewPasswordAsync();
        var claim = new ClaimDestination { ClaimName = await site.NewClaimAsync("backups") };
        await site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = Name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec { Cluster = Name, Destination = { PersistentVolumeClaim = claim } },
        });
        Assert.True(SnapshotReport.IsGood(await site.UntilOverAsync(Name)));

        await MustHaveNoRefusalExceptAsync(refusedAtSwitch);
    }

    private static bool IsLogin(string line) => line.Contains("Auth.Authenticate", Ordinal);

    private static bool IsRefusal(string line) => line.Contains("\"result\":\"refused\"", Ordinal);

    private async Task ApplyAsync(int replicas, string logLevel)
    {
        string manifests = $$"""
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: {{Name}} }
            spec:
              replicas: {{replicas}}
              storage: { size: 1Gi }
              tls: {{Ports.PlainJson}}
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

    private async Task MustHaveNoRefusalExceptAsync(List<string> allowed)
    {
        List<string> lines = await ReadLogsAsync();
        Assert.Contains(lines, IsLogin);
        List<string> refused = [.. lines.Where(IsRefusal).Except(allowed)];
        Assert.True(refused.Count == 0, string.Join('\n', refused));
    }

    private async Task<List<string>> ReadLogsAsync()
    {
        List<string> lines = [];
        foreach (KvMemberStatus member in (await site.Client.GetAsync<V1KvCluster>(Name, site.Space))!.Status.Members!)
            lines.AddRange((await site.Kubectl.RunAsync("logs", "-n", site.Space, member.Name)).Split('\n'));
        return lines;
    }
}
