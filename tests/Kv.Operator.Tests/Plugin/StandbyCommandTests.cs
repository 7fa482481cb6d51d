using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Plugin.Kube;
using Kv.Sandbox.Client;
using Kv.Testing;
using static System.StringComparison;
using YamlReader = Kv.Sandbox.Json.YamlReader;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs <c>kubectl kv standby</c> against an API server. Two namespaces stand for the sites, and the test
/// writes each status in the operator's place.</summary>
public sealed class StandbyCommandTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IAsyncLifetime
{
    private const string Serving = """
        "clusterId": "e1", "conditions": [{ "type": "ArchiveReady", "status": "True", "reason": "Archiving", TIME }]
        """;

    private const string Following = """
        "clusterId": null, "phase": "Standby", "standby": { "sourceId": "e1" }, "conditions": [
          { "type": "Following", "status": "True", "reason": "Replaying", TIME },
          { "type": "Promotable", "status": "True", "reason": "Prepared", TIME }]
        """;

    private const string Stopped = """
        "clusterId": "b2", "phase": "Hibernated", "hibernation": { "step": "Asleep" }
        """;

    private readonly TempDirectory _folder = new();
    private string _east = "";
    private string _west = "";

    private KubectlPlugin Plugin => new(_folder["kubeconfig"], _east);

    private string[] Command => ["standby", "demo", $"--to-namespace={_west}", "--yes", "--wait-minutes=2"];

    public async ValueTask InitializeAsync()
    {
        await api.ClustersDefinedAsync();
        (_east, _west) = (await api.NamespaceAsync(), await api.NamespaceAsync());
        Kubeconfig.Write(_folder["kubeconfig"], api.Server.Url, api.Server.AuthorityPem, SharedApiServer.AdminToken);
        await CreateAsync(_east, ClusterWith("east") + """
            ---
            { apiVersion: kvoperator.io/v1, kind: KvUser, metadata: { name: shop }, spec: { cluster: demo } }
            """ + SecretWith("s3-access", "accessKeyId: east") + SecretWith("demo-backup-identity", "identity: planted")
            + SecretWith("demo-ca", "tls.key: planted", "kvoperator.io/cluster-uid: u1")
            + SecretWith("shop", "password: planted, hosts: east", "kvoperator.io/password-key: password"));
        await CreateAsync(_west, SecretWith("s3-access", "accessKeyId: west"));
        await SetStatusAsync(_east, Serving);
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Waking_a_source_fails_once_it_has_found_its_mark()
    {
        await SetStatusAsync(_east, """
            "hibernation": { "step": "Waking" }, "seal": { "id": "0123abcd", "step": "Sealing" },
            "archive": { "replaced": true, "replacedBy": "b2" }
            """);

        Assert.Contains("a standby has replaced it", await Plugin.ExpectAsync(1, "", "wake", "demo"), Ordinal);
    }

    [Fact]
    public async Task A_standby_is_printed_without_secrets_and_then_created_with_them()
    {
        string printed = await Plugin.RunAsync([.. Command, "--bucket=west", "--print"]);
        Assert.DoesNotMatch("planted|cGxhbnRlZA", printed);
        Assert.Contains("--bucket=west --secrets-only", printed, Ordinal);
        Assert.Equal(["KvCluster", "KvUser"], YamlReader.Read(printed).Select(each => each.Text("kind")));

        // This is also what an interrupted run leaves.
        await Plugin.RunAsync([.. Command, "--bucket=west", "--secrets-only"]);
        await RunUntilFollowingAsync([.. Command, "--bucket=west"], cluster => cluster.At("spec") is not null);

        JsonNode standby = await GetAsync("kvc/demo");
        Assert.True(JsonNode.DeepEquals(YamlReader.Read(printed)[0]["spec"], standby["spec"]));
        Assert.Equal("demo-source-credentials", standby.Text("spec.standby.destination.s3.credentialsSecret"));
        Assert.Equal("d2VzdA==", (await GetAsync("secret/s3-access")).Text("data.accessKeyId"));
        Assert.Contains("kvoperator.io/cluster-uid", (await GetAsync("secret/demo-ca")).ToJsonString(), Ordinal);
        JsonNode password = await GetAsync("secret/shop");
        Assert.Equal("""{"password":"cGxhbnRlZA=="}""", password["data"]!.ToJsonString());
        Assert.Equal($"{_west}/shop", password.At("metadata.annotations")!["kvoperator.io/user"].Text());
        Assert.Equal("demo", (await GetAsync("kvuser/shop")).Text("spec.cluster"));
    }

    [Fact]
    public async Task The_command_waits_for_the_warning_of_a_trial_that_still_runs()
    {
        await RunUntilFollowingAsync([.. Command, "--bucket=west"], cluster => cluster.At("spec") is not null);
        Task WarnAsync(string reason, string message) => SetStatusAsync(_west, Following.Replace(
            "\"Prepared\", TIME",
            $$""" "{{reason}}", "message": "{{message}}", "lastTransitionTime": "2026-01-01T00:00:00Z" """,
            Ordinal));
        await WarnAsync("MarkUntried", "Not known yet.");

        using var kubectl = new ScriptedKubectl(
            $"echo \"$*\" >> calls; {ScriptedKubectl.Real(_folder["kubeconfig"])} \"$@\"");
        kubectl.Write("calls", "");

        // A command that does not wait ends before it has read the standby this often.
        Task<(int Code, string Output, string Error)> running =
            kubectl.RunPluginAsync($"{string.Join(' ', Command)} --bucket=west --namespace={_east}");
        await Eventually.IsAsync(() => Task.FromResult(
            running.IsCompleted || Regex.Count(kubectl.Read("calls"), $"={_west} get .*kvclusters.*/demo") > 10));
        await WarnAsync("WithWarnings", "Access denied.");

        (int code, string output, string error) = await running;
        Assert.True(code == 0 && output.Contains("Access denied.", Ordinal), output + error);
    }

    [Fact]
    public async Task Each_run_replaces_the_standbys_copy_of_the_issued_certificates()
    {
        string[] copy = [.. Command, "--bucket=west", "--secrets-only"];
        async Task<JsonNode> CopyAsync()
        {
            await Plugin.RunAsync(copy);
            return (await GetAsync("secret/demo-source-certificates"))["data"]!;
        }

        await CreateAsync(_east, SecretWith("demo-issued-certificates", "register.json.gz: first"));
        JsonNode first = await CopyAsync();
        Assert.Equal("Zmlyc3Q=", first["register.json.gz"].Text());
        Assert.NotEqual(first.Text("copied-at"), (await CopyAsync()).Text("copied-at"));

        await api.Kubectl.RunAsync("delete", "secret", "demo-issued-certificates", "-n", _east);
        await CreateAsync(_east, SecretWith("demo-issued-certificates", "register.json.gz: second"));

        Assert.Equal("c2Vjb25k", (await CopyAsync())["register.json.gz"].Text());
    }

    [Fact]
    public async Task An_old_source_becomes_a_standby_in_place_once_it_has_stopped()
    {
        await CreateAsync(_west, ClusterWith("west"));
        await SetStatusAsync(_west, Serving.Replace("e1", "b2", Ordinal));
        Assert.Contains("kubectl kv hibernate demo", await Plugin.ExpectAsync(1, "", Command), Ordinal);

        await api.Client.MergeAsync(PathIn(_west), JsonPaths.Nest("spec.hibernated", true));
        await RunUntilFollowingAsync(Command, cluster => cluster.Text("spec.standby.setAside") == "b2");

        JsonNode standby = await GetAsync("kvc/demo");
        Assert.Null(standby.At("spec.hibernated"));
        Assert.Equal("west", standby.Text("spec.archive.destination.s3.bucket"));
        Assert.Equal("east", standby.Text("spec.standby.destination.s3.bucket"));
        Assert.Contains(standby.Items("metadata.managedFields"), each => each.Text("manager") == "kv-admin");
    }

    [Theory]
    [InlineData(""" "phase": "Blocked" """)]
    [InlineData($$"""{{Stopped}}, "archive": { "replaced": true, "untilRevision": 1 }""")]
    public async Task A_site_that_has_never_had_data_takes_over_the_identity_of_the_source(string status)
    {
        await ReinstallAsync(status);

        await RunUntilFollowingAsync(Command, cluster => cluster.At("spec.standby") is not null);

        await AssertIdentityAsync("cGxhbnRlZA==");
        Assert.Equal("d2VzdA==", (await GetAsync("secret/shop")).Text("data.hosts"));
        Assert.Equal("west", (await GetAsync("kvc/demo")).Text("spec.archive.destination.s3.bucket"));
    }

    [Fact]
    public async Task A_site_that_has_had_data_keeps_its_identity_until_the_user_asks()
    {
        await ReinstallAsync($$"""{{Stopped}}, "archive": { "replaced": true, "untilRevision": 2 }""");

        string output = await Plugin.RunAsync([.. Command, "--secrets-only"]);
        Assert.Matches(@"(?s)demo-ca,\s+demo-root-login,\s+shop\..*--replace-identity", output);
        await AssertIdentityAsync("bmV3");

        await Plugin.RunAsync([.. Command, "--secrets-only", "--replace-identity"]);
        await AssertIdentityAsync("cGxhbnRlZA==");
    }

    [Fact]
    public async Task A_cluster_that_has_not_formed_but_has_a_volume_is_left_alone()
    {
        await ReinstallAsync(""" "phase": "Blocked" """);
        await CreateAsync(_west, """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: { name: data-demo-0, labels: { kvoperator.io/cluster: demo } }
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
            """);

        Assert.Contains("data-demo-0", await Plugin.ExpectAsync(1, "", Command), Ordinal);
        await AssertIdentityAsync("bmV3");
    }

    private async Task ReinstallAsync(string status)
    {
        await CreateAsync(_east, SecretWith("demo-root-login", "password: planted"));
        await CreateAsync(_west, ClusterWith("west") + SecretWith("demo-ca", "tls.key: new")
            + SecretWith("demo-root-login", "password: new") + SecretWith("shop", "password: new, hosts: west"));
        await SetStatusAsync(_west, status);
    }

    private async Task AssertIdentityAsync(string value)
    {
        Assert.Equal(value, (await GetAsync("secret/demo-ca"))["data"]!["tls.key"].Text());
        Assert.Equal(value, (await GetAsync("secret/demo-root-login")).Text("data.password"));
        Assert.Equal(value, (await GetAsync("secret/shop")).Text("data.password"));
    }

    private static string ClusterWith(string bucket) => $$"""
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: demo }
        spec:
          tls: { client: {} }
          archive:
            destination:
              s3: { bucket: {{bucket}}, credentialsSecret: s3-access }
              encryption: { recipients: [age1{{new string('q', 58)}}] }

        """;

    private static string SecretWith(string name, string data, string annotations = "") => $$"""

        ---
        apiVersion: v1
        kind: Secret
        metadata: { name: {{name}}, annotations: { {{annotations}} } }
        stringData: { {{data}} }
        """;

    private static string PathIn(string space) => $"{ObjectPath.Of("kvoperator.io/v1", "kvclusters", space)}/demo";

    private Task<string> CreateAsync(string space, string manifests) =>
        api.Kubectl.RunWithAsync(manifests, "create", "--namespace", space, "-f", "-");

    private async Task<JsonNode> GetAsync(string entity) => JsonNode.Parse(
        await api.Kubectl.RunAsync("get", entity, "-n", _west, "-ojson", "--show-managed-fields", "--ignore-not-found")
            is { Length: > 1 } json ? json : "{}")!;

    // No operator runs here, so the status must also cover the generations that the plugin creates.
    private async Task SetStatusAsync(string space, string fields)
    {
        const string Time = """ "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z" """;
        string dated = fields.Replace("TIME", Time, Ordinal);
        await api.Client.MergeAsync(
            $"{PathIn(space)}/status",
            JsonNode.Parse($$"""{ "status": { "observedGeneration": 100, {{dated}} } }""")!.AsObject());
    }

    private async Task RunUntilFollowingAsync(string[] command, Func<JsonNode, bool> isChanged)
    {
        Task<string> running = Plugin.RunAsync(command);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (!running.IsCompleted && !isChanged(await GetAsync("kvc/demo")))
            await timer.WaitForNextTickAsync();
        if (!running.IsCompleted)
            await SetStatusAsync(_west, Following);
        Assert.Contains($"kubectl kv switchover demo -n {_east} --to-namespace={_west}", await running, Ordinal);
    }
}
