using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.Clusters.Model;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>Causes real failures in clusters and the operator, and checks that the alerts fire in a real Prometheus.
/// </summary>
[OutsideGate("AlertTests checks the rules and their metrics.")]
public sealed class StagedAlertTests(MonitoredSandbox site) : IClassFixture<MonitoredSandbox>
{
    private const string One = """{ "replicas": 1, "storage": { "size": "1Gi" } }""";

    /// <summary>Alerts that cannot be triggered here within minutes. promtool tests them on synthetic series, and
    /// <see cref="ScrapeTests"/> checks that their metrics exist.</summary>
    private static readonly Dictionary<string, string> NotStaged = new()
    {
        ["KvClusterCorrupt"] = "takes members of different data, and too few others to replace them",
        ["KvClusterVolumeNearFull"] = "the kubelet of the sandbox measures no volumes",
        ["KvClusterBlocksDrain"] = "kube-state-metrics, which reports the budgets, is not installed",
        ["KvClusterArchiveGap"] = "takes more log than five segments while the destination is down",
        ["KvClusterArchiveUnverified"] = "takes a damaged archive and the hour until the next trial restore",
        ["KvClusterStandbyNotReady"] = "takes a second site; SwitchoverScenarios produces its conditions",
        ["KvClusterNeedsAttention"] = "FaultStormTests produces its series from a refused user and a rotation",
        ["KvMemberDataUnchecked"] = "takes two days",
        ["KvMemberRepaired"] = "takes a damaged disk",
        ["KvMemberFileDamaged"] = "takes a damaged disk",
        ["KvMemberAuditGap"] = "takes a full or slow disk",
        ["KvMemberLagging"] = "takes a member that answers while it is 5000 entries behind",
        ["KvMemberFragmented"] = "takes a store of more than 1 GiB",
        ["KvMemberSlowFsync"] = "takes a slow disk",
        ["KvMemberSlowCommit"] = "takes a slow disk",
        ["KvMemberSlowPeer"] = "takes a slow network",
        ["KvMemberManyFiles"] = "takes as many connections as a process may have files",
        ["KvOperatorWatchStale"] = "takes ten minutes without an answer of the API",
        ["KvOperatorStuck"] = "takes seven minutes for one pass",
    };

    [Fact]
    public async Task Each_reproducible_alert_fires_only_after_its_fault_is_injected()
    {
        var staged = new List<string>(NotStaged.Keys);
        await StageAsync(
            staged, BeginAsync,
            ("KvClusterSpecInvalid", "typo"), ("KvClusterNotReady", "typo"), ("KvClusterBackupMissing", "crowd"),
            ("KvClusterCertificateExpiring", "small"), ("KvClusterArchiveBehind", "crowd"));
        await StageAsync(staged, LearnAsync, ("KvMemberLearnerStuck", "demo"), ("KvClusterPausedTooLong", "demo"));
        await StageAsync(
            staged, FillAsync,
            ("KvMemberStoreNearQuota", "small"), ("KvMemberAlarm", "small"), ("KvClusterStoreFull", "small"),
            ("KvClusterSnapshotFailing", "small"), ("KvMemberPrefixOverQuota", "small"));
        await StageAsync(
            staged, CrowdAsync, ("KvClusterMembersOnOneNode", "crowd"), ("KvClusterMembersInOneZone", "narrow"),
            ("KvClusterQuorumInOnePlace", "crowd"));
        await StageAsync(staged, LoseDataAsync, ("KvClusterDataLost", "solo"));
        await StageAsync(staged, MoveLeaderAsync, ("KvMemberLeaderFlapping", "demo"));
        await StageAsync(staged, RollAsync, ("KvClusterRolloutStalled", "demo"), ("KvClusterDegraded", "demo"));
        await HealAsync();
        await StageAsync(
            staged, LoseQuorumAsync,
            ("KvClusterNoQuorum", "demo"), ("KvClusterMemberDown", "demo"), ("KvMemberNoLeader", "demo"),
            ("KvMemberProposalsFailing", "demo"));
        await StageAsync(staged, TakeRightsAsync, ("KvOperatorReconcileErrors", ""));
        await StageAsync(staged, EndOperatorAsync, ("KvOperatorNotLeading", ""));

        Assert.Equal(site.Rules.Select(rule => rule.Text("alert")!).Distinct().Order(), staged.Order());
    }

    /// <summary>Waits until the alerts are inactive, causes the failure, and waits for them to fire.</summary>
    private async Task StageAsync(
        List<string> staged, Func<Task> happen, params (string Alert, string Cluster)[] alerts)
    {
        await site.UntilAsync("calm", async () => Names(alerts.Intersect(await site.Prometheus.FiringAsync())));
        long start = Stopwatch.GetTimestamp();
        await happen();
        await site.UntilAsync("fired", async () =>
            Names(alerts.Except(await site.Prometheus.FiringAsync(Stopwatch.GetElapsedTime(start)))));
        staged.AddRange(alerts.Select(each => each.Alert));
    }

    private static string? Names(IEnumerable<(string Alert, string Cluster)> alerts) =>
        string.Join(", ", alerts) is { Length: > 0 } names ? names : null;

    /// <summary>Creates three valid clusters and an invalid one, a schedule with an unknown time zone, and an expiring
    /// certificate.</summary>
    private async Task BeginAsync()
    {
        TestCertificate old = new TestAuthority().Issue("small", new() { End = TimeSpan.FromHours(12) });
        await site.Kubectl.RunAsync(
            "create", "secret", "generic", "old", $"--from-literal=tls.crt={old.ChainPem}",
            $"--from-literal=tls.key={old.KeyPem}", $"--from-literal=ca.crt={old.ChainPem}");
        await site.ApplyAsync("demo", One);
        await site.ApplyAsync(
            "small",
            """
            { "replicas": 1, "storage": { "size": "1Gi", "quota": "16Mi" },
              "tls": { "peer": { "issuer": "Secret", "secretName": "old" } } }
            """);
        await site.ApplyAsync(
            "crowd",
            """
            { "replicas": 1, "scheduling": { "nodeSelector": { "kubernetes.io/hostname": "node-a" } },
              "storage": { "resumeFrom": "None" },
              "archive": { "destination": { "persistentVolumeClaim": { "claimName": "nowhere" } } },
              "snapshots": { "schedule": "0 0 * * *", "timeZone": "Mars/Olympus",
                "destination": { "persistentVolumeClaim": { "claimName": "backups" } } } }
            """);
        await site.ApplyAsync("typo", """{ "defragmentation": { "threshold": "99999999999Ti" } }""");
        await site.UntilReadyAsync("demo");
        await site.UntilReadyAsync("small");
    }

    /// <summary>Pauses the cluster as soon as it has a learner, so that the learner is not promoted.</summary>
    private async Task LearnAsync()
    {
        await ChangeAsync("demo", """{ "replicas": 3 }""");
        await site.UntilAsync("there is a second member", async () =>
            await site.Client.FindAsync(ObjectPath.Core("pods", "default", "demo-1")) is null ? "it is not" : null);
        await ChangeAsync("demo", """{ "paused": true }""");
    }

    /// <summary>Fills a database to its quota and requests a snapshot that cannot succeed.</summary>
    private async Task FillAsync()
    {
        await ChangeAsync("demo", """{ "paused": false }""");
        await ChangeAsync("small", """{ "prefixQuotas": [{ "prefix": "/fill/", "size": "1Mi", "mode": "Warn" }] }""");
        await site.Kubectl.RunAsync(
            "create", "secret", "generic", "access", "--from-literal=accessKeyId=a",
            "--from-literal=secretAccessKey=b");
        await site.Kubectl.RunWithAsync(
            """
            { "apiVersion": "kvoperator.io/v1", "kind": "KvSnapshot", "metadata": { "name": "futile" },
              "spec": { "cluster": "small", "deadline": "1m", "destination": { "s3": {
                "bucket": "none", "endpoint": "http://127.0.0.1:1", "credentialsSecret": "access" } } } }
            """,
            "apply", "-f", "-");
        const int PutsMax = 1000;
        byte[] value = new byte[128 * 1024];
        using var http = new HttpClient();
        string url = $"{await site.UrlOfAsync("small-0")}/v3/kv/put";
        for (int number = 0; number < PutsMax; number++)
        {
            new Random(number).NextBytes(value);
            JsonObject put = new()
            {
                ["key"] = Convert.ToBase64String(Encoding.ASCII.GetBytes($"/fill/{number}")),
                ["value"] = Convert.ToBase64String(value),
            };
            using HttpResponseMessage answer = await http.PostAsJsonAsync(url, put);
            if (!answer.IsSuccessStatusCode)
                return;
        }

        Assert.Fail($"After {PutsMax} puts there is still room.");
    }

    /// <summary>Puts two members of one cluster on the same node, and two of another in the same zone.</summary>
    private async Task CrowdAsync()
    {
        await ChangeAsync("crowd", """{ "replicas": 3 }""");
        await site.ApplyAsync(
            "narrow",
            """
            { "replicas": 2, "storage": { "size": "1Gi" },
              "scheduling": { "nodeSelector": { "topology.kubernetes.io/zone": "zone-a" } } }
            """);
    }

    private async Task LoseDataAsync()
    {
        await site.ApplyAsync("solo", One);
        await site.UntilReadyAsync("solo");
        await site.Kubectl.RunAsync("delete", "pvc/data-solo-0", "pod/solo-0", "--wait=false");
    }

    private async Task MoveLeaderAsync()
    {
        await site.UntilReadyAsync("demo");
        string[] urls = await Task.WhenAll(Enumerable.Range(0, 3).Select(number => site.UrlOfAsync($"demo-{number}")));
        for (int move = 0; move < 6; move++)
        {
            (_, string list, _) = await MonitoredSandbox.EtcdctlAsync(urls, "endpoint", "status", "-w", "json");
            JsonObject[] all = [.. JsonNode.Parse(list)!.AsArray().Select(each => each!["Status"]!.AsObject())];
            ulong leader = all[0]["leader"]!.GetValue<ulong>();
            ulong other = all.Select(each => each["header"]!["member_id"]!.GetValue<ulong>())
                .First(id => id != leader);
            (int code, string output, string error) =
                await MonitoredSandbox.EtcdctlAsync(urls, "move-leader", $"{other:x}");
            Assert.True(code == 0, output + error);
        }
    }

    private Task RollAsync() => ChangeAsync("demo", $$"""{ "image": "nowhere/kv-node:{{Releases.Current}}" }""");

    private async Task HealAsync()
    {
        await ChangeAsync("demo", """{ "image": null }""");
        await site.UntilReadyAsync("demo");
    }

    /// <summary>Deletes two of three pods while the cluster is paused, so that they are not recreated.</summary>
    private async Task LoseQuorumAsync()
    {
        await ChangeAsync("demo", """{ "paused": true }""");
        await site.Kubectl.RunAsync("delete", "pod/demo-1", "pod/demo-2", "--now");
        string left = await site.UrlOfAsync("demo-0");
        await Task.WhenAll(Enumerable.Range(0, 8).Select(number =>
            MonitoredSandbox.EtcdctlAsync([left], "--command-timeout=8s", "put", $"futile{number}", "1")));
    }

    private async Task TakeRightsAsync()
    {
        await site.Kubectl.RunAsync("delete", "clusterrolebinding", "site-rel-kv-operator");
        await site.Kubectl.RunAsync("scale", "kvc", "--all", "--replicas=4");
    }

    private Task EndOperatorAsync() =>
        site.Kubectl.RunAsync("scale", "deployment/rel-kv-operator", "--namespace", "site", "--replicas=0");

    private Task<JsonObject> ChangeAsync(string name, string spec) => site.Client.MergeAsync(
        ObjectPath.Of("kvoperator.io/v1", "kvclusters", "default", name),
        new JsonObject { ["spec"] = JsonFields.ParseObject(spec) });
}
