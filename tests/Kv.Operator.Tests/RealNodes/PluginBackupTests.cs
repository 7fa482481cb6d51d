using System.IO.Compression;
using System.Text;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Uses kubectl kv on a cluster with TLS, authentication, a log volume and an arbitrary user ID.</summary>
[OutsideGate("The plugin creates a KvSnapshot or a KvRestore, and WholeLifeTests runs both.")]
public sealed class PluginBackupTests : RealNodeTest
{
    private const string Key = "/shop/planted-key";
    private const string Value = "planted-value";

    private KubectlPlugin Kv => new(RealCluster.Kubeconfig, Site.Space);

    [RealFact]
    public async Task Backups_are_taken_and_restored_and_the_report_of_a_viewer_has_no_data()
    {
        var backups = new SnapshotDestination
        {
            PersistentVolumeClaim = new ClaimDestination { ClaimName = await Site.NewClaimAsync("backups") },
        };
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(Site, "demo", spec =>
        {
            (spec.Replicas, spec.Auth) = (1, new AuthSpec { Enabled = true });
            spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true } };
            spec.Snapshots = new SnapshotScheduleSpec { Schedule = "0 0 1 1 *", Destination = backups };
            spec.Archive = new ArchiveSpec { Destination = backups, IntervalSeconds = 1, VerifyEvery = "never" };
            spec.PrefixQuotas = [new PrefixQuotaSpec { Prefix = "/shop/", Size = "1Mi" }];
            spec.Storage.Log = new() { Size = "2Gi" };
            spec.Options = new NodeOptions { LogLevel = LogLevelOption.Debug };
            spec.Env = [new EnvVariable { Name = "OTEL_EXPORTER_OTLP_HEADERS", Value = "token=planted" }];
            spec.Pod =
                new() { SecurityContext = JsonElement.Parse("""{"runAsUser":1000770000,"fsGroup":1000770000}""") };
        });
        await cluster.UntilAsync(
            "archive",
            current => ScenarioCluster.IsReady(current) && ScenarioCluster.IsTrue(current, "ArchiveReady"),
            TimeSpan.FromMinutes(3));
        await Kv.RunAsync("ctl", "demo", "put", Key, Value);
        Assert.Contains("is verified", await Kv.RunAsync("snapshot", "demo", "--name", "monday"), Ordinal);
        await Kv.RunAsync("ctl", "demo", "del", "--prefix", "/shop/");
        await Kv.RunAsync("ctl", "demo", "put", "/later", "x");
        Assert.Matches(@"(?s)/shop/ +0 +0 B +2 .*/shop/ +0 B of ", await Kv.RunAsync("top", "demo"));
        Assert.Matches("- prefix: /shop/\n +keys: 0\n", await Kv.RunAsync("top", "demo", "-o", "yaml"));
        await cluster.UntilAsync("archive it", current => current.Status.Archive?.UntilRevision >= 4);
        Assert.Matches("(?s)Restorable +20.*monday +Done", await Kv.RunAsync("backups", "demo"));

        Assert.Matches(
            $"create +{Key} +--timeline=1 --to=1\n.* delete +{Key} +--timeline=1 --to=2\n",
            await Kv.RunAsync("history", "demo", "--prefix", "/shop/"));

        string[] undo = ["undo", "demo", "--prefix", "/shop/", "--before-deletion-of", Key];
        Assert.Contains($"create \"{Key}\"", await Kv.ExpectAsync(0, "demo\n", undo), Ordinal);
        Assert.Equal($"/later\nx\n{Key}\n{Value}\n", await Kv.RunAsync("ctl", "demo", "get", "--prefix", "/"));

        string[] restore = ["restore", "demo", "--before-deletion-of", Key];
        Assert.Contains("after revision 2 will be lost", await Kv.ExpectAsync(1, "no\n", restore), Ordinal);
        Assert.Empty(await Site.Client.ListAsync<V1KvRestore>(Site.Space));
        Assert.Contains("--old-volumes 1", await Kv.ExpectAsync(0, "demo\n", restore), Ordinal);
        Assert.Equal($"{Key}\n{Value}\n", await Kv.RunAsync("ctl", "demo", "get", "--prefix", "/"));
        Assert.NotEmpty(
            Directory.GetFiles(await Site.VolumeOfAsync("log-demo-2"), "*.wal", SearchOption.AllDirectories));
        await MustReportNoDataAsync();

        await Kv.RunAsync("restore", "demo", "--old-volumes", "1", "--yes");
        Assert.Equal($"/later\nx\n{Key}\n{Value}\n", await Kv.RunAsync("ctl", "demo", "get", "--prefix", "/"));
        await MustAllowTwoDrillsAsync();
    }

    private async Task MustAllowTwoDrillsAsync()
    {
        await Kv.RunAsync("restore", "demo", "--snapshot", "monday", "--into", "copy");
        Assert.Equal($"{Key}\n{Value}\n", await Kv.RunAsync("ctl", "copy", "get", "--prefix", "/"));

        await KubectlAsync(
            "patch", "kvc/copy", "--type=merge",
            """--patch={"spec":{"storage":{"retention":{"whenDeleted":"Retain"}}}}""");
        await KubectlAsync("delete", "kvc/copy");
        string refusal = await Kv.ExpectAsync(1, "", "restore", "demo", "--snapshot", "monday", "--into", "copy");
        Assert.Contains("left volumes", refusal, Ordinal);

        await KubectlAsync("delete", "pvc,secret", "-l", "kvoperator.io/cluster=copy");
        await Kv.RunAsync("restore", "demo", "--snapshot", "monday", "--into", "copy");
        Assert.Equal($"{Key}\n{Value}\n", await Kv.RunAsync("ctl", "copy", "get", "--prefix", "/"));
    }

    private async Task MustReportNoDataAsync()
    {
        using var folder = new TempDirectory();
        await KubectlAsync("create", "role", "kv", "--verb=get,list", "--resource=kvclusters,kvsnapshots");
        await KubectlAsync("create", "rolebinding", "kv", "--role=kv", "--user=viewer");
        await KubectlAsync("create", "rolebinding", "view", "--clusterrole=view", "--user=viewer");
        await Kv.RunAsync("report", "demo", "--as", "viewer", "--output", folder["viewer.zip"]);
        await Kv.RunAsync("report", "demo", "--output", folder["admin.zip"]);
        string[] secrets =
        [
            .. (await KubectlAsync("get", "secrets", "-o", "jsonpath={..data.password} {..data.tls\\.key}"))
                .Split(' ', StringSplitOptions.RemoveEmptyEntries),
        ];
        (string viewer, string admin) = (Unpack(folder["viewer.zip"]), Unpack(folder["admin.zip"]));

        Assert.True(secrets.Length > 4);
        Assert.All(
            ["planted", .. secrets, .. secrets.Select(each => Encoding.UTF8.GetString(Convert.FromBase64String(each)))],
            (string hidden) => Assert.DoesNotContain(hidden, viewer + admin, Ordinal));
        Assert.All(
            ["raft: role changed", "BeginRecovery", "\"name\": \"monday\"", "demo-2  Leader", "log-demo-2"],
            (string shown) => Assert.Contains(shown, viewer, Ordinal));
        Assert.Contains("etcd_server_has_leader 1", admin, Ordinal);
        Assert.DoesNotContain("kv_node_prefix_keys{", admin, Ordinal);
    }

    private static string Unpack(string path)
    {
        using ZipArchive archive = ZipFile.OpenRead(path);
        return string.Concat(archive.Entries.Select(entry =>
        {
            using var reader = new StreamReader(entry.Open());
            return reader.ReadToEnd();
        }));
    }
}
