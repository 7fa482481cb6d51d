using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Resources.Pods;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;
using Kv.Testing;
using static System.StringComparison;
using YamlReader = Kv.Sandbox.Json.YamlReader;

namespace Kv.Operator.Tests.Plugin;

/// <summary>The plugin's decisions about two sites that need no API server.</summary>
[Quick]
public sealed class StandbyPlanTests
{
    private const string Spec = """
        { "bootstrap": {}, "paused": false, "preferredLeaderZones": ["a"], "storage": { "resumeFrom": "None" },
          "standby": { "timeline": 4, "setAside": "a0", "destination": { "s3": { "bucket": "older" } } },
          "archive": {},
          "snapshots": { "copyTo": { "s3": { "bucket": "west" } }, "destination": { "compression": "Zstd",
            "encryption": { "recipients": ["age1"] }, "s3": { "bucket": "east", "region": "one", "prefix": "p" } } } }
        """;

    private static readonly ClusterView Source = ClusterOf("east", Spec, """{"clusterId":"e1"}""");

    [Fact]
    public void A_new_site_moves_its_backups_and_keeps_their_encryption()
    {
        var bucket = new SiteBucket(new Dictionary<string, string> { ["bucket"] = "west", ["region"] = "" });

        JsonObject spec = StandbySpecs.OfNewSite(Source, ClusterOf("west", "{}", "{}"), bucket, "fast");

        string east = Source.ArchiveDestination!.ToJsonString();
        AssertSame(
            $$"""
            { "storage": { "storageClassName": "fast" }, "archive": {},
              "standby": { "cluster": "east", "destination": {{east}} },
              "snapshots": { "copyTo": {{east}}, "destination": { "compression": "Zstd",
                "encryption": { "recipients": ["age1"] }, "s3": { "bucket": "west", "prefix": "p" } } } }
            """,
            spec);
    }

    [Theory]
    [InlineData("{}", """{ "tls": { "client": { "enabled": false } } }""")]
    [InlineData(
        """{ "client": { "issuer": "Operator" } }""",
        """{ "tls": { "client": { "requireClientCertificate": false } }, "auth": { "enabled": true } }""")]
    public void A_new_site_gets_the_security_settings_that_the_spec_of_its_source_leaves_out(string tls, string kept)
    {
        ClusterView source = ClusterOf(
            "east",
            $$"""{ "tls": {{tls}}, "archive": { "destination": { "s3": { "bucket": "east" } } } }""",
            $$"""{ "clusterId": "e1", "security": {{kept}} }""");

        JsonObject spec = StandbySpecs.OfNewSite(
            source, ClusterOf("west", "{}", "{}"), new SiteBucket(new Dictionary<string, string>()), null);

        spec.Remove("archive");
        spec.Remove("standby");
        AssertSame(kept, spec);
    }

    [Fact]
    public void An_old_source_forgets_its_past_and_names_itself()
    {
        ClusterView old = ClusterOf("west", Spec, """{"clusterId":"b2","archive":{"replaced":true}}""");

        JsonObject patch = JsonPaths.PatchBetween(old.Spec!.AsObject(), StandbySpecs.OfOldSource(Source, old));

        AssertSame(
            $$"""
            { "bootstrap": null, "storage": { "resumeFrom": null }, "standby": { "timeline": null, "setAside": "b2",
              "cluster": "east", "destination": {{Source.ArchiveDestination!.ToJsonString()}} } }
            """,
            patch);
    }

    [Theory]
    [InlineData("{}", """{"clusterId":"b2","archive":{"replaced":true}}""", "OldSource")]
    [InlineData("""{"hibernated":true}""", """{"clusterId":"b2"}""", "OldSource")]
    [InlineData("{}", """{"clusterId":"b2","seal":{"id":"done","step":"Sealed"}}""", "OldSource")]
    [InlineData("""{"standby":{}}""", """{"standby":{"sourceId":"e1"}}""", "Standby")]
    [InlineData("{}", """{"clusterId":"b2","seal":{"id":"open","step":"Sealed"}}""", "or call it off")]
    [InlineData("{}", """{"clusterId":"b2"}""", "has not seen a mark")]
    [InlineData("{}", """{"clusterId":"c3"}""", "mark it as replaced. Stop it with kubectl kv hibernate west -n prod")]
    [InlineData("""{"hibernated":true}""", """{"clusterId":"b2","standby":{"sourceId":"e1"}}""", "the one to follow")]
    [InlineData("""{"standby":{}}""", """{"standby":{"sourceId":"f6"}}""", "Standby")]
    [InlineData("""{"standby":{}}""", """{"recovery":{}}""", "is being promoted")]
    [InlineData("{}", "{}", "is not a standby")]
    [InlineData("{}", """{"phase":"Blocked"}""", "Unformed")]
    [InlineData("{}", """{"phase":"Creating","members":[{}]}""", "is not a standby")]
    [InlineData("""{"bootstrap":{"fromEtcd":{}}}""", """{"phase":"Blocked"}""", "is not a standby")]
    public void Only_a_cluster_that_has_stopped_gives_way(string spec, string status, string outcome)
    {
        ClusterView promoted = ClusterOf("east", Spec, """{"clusterId":"e1","standby":{"sourceId":"c3"}}""");
        JsonNode done = JsonNode.Parse("""{"status":{"phase":"Done","plan":{"sealRequest":"b2/done/0"}}}""")!;
        TargetKind? kind = null;

        Exception? refusal =
            Record.Exception(() => kind = StandbyChecks.Classify(promoted, ClusterOf("west", spec, status), [done]));

        Assert.Contains(outcome, refusal?.Message ?? $"{kind}", Ordinal);
    }

    [Fact]
    public void The_objects_of_a_spec_are_found_except_those_that_each_site_writes()
    {
        var spec = JsonNode.Parse("""
            { "imagePullSecrets": [{ "name": "a" }], "env": [{ "valueFrom": { "secretKeyRef": { "name": "b" } } }],
              "tls": { "client": { "issuer": "Secret", "secretName": "c" },
                "peer": { "issuer": "CertManager", "secretName": "written", "issuerRef": { "name": "d" } } },
              "pod": { "volumes": [{ "secret": { "secretName": "e" } }, { "configMap": { "name": "f" } }] } }
            """);

        Assert.Equal(
            "Secret a, Secret b, Secret c, Issuer d, Secret e, ConfigMap f",
            string.Join(", ", SpecReferences.Of(spec).Select(each => $"{each.Kind} {each.Name}")));
    }

    [Fact]
    public void Printed_manifests_are_read_back_as_they_were()
    {
        const string Json = """
            { "a": ["no", "1e3", "0x1f", "", "* * *", "a: b #c", "x\ny\"\\", 7, true, {}, [], { "on": [["/k"]] }] }
            """;
        using var text = new StringWriter();
        var output = new YamlOutput(new Screen(text, TextReader.Null, 40, hasColor: false));

        output.Comment("A message\nkind: injected");
        output.Manifest(JsonNode.Parse(Json)!);

        AssertSame(Json, Assert.Single(YamlReader.Read(text.ToString())));
    }

    [Theory]
    [InlineData("""
        "s3": { "bucket": "b", "prefix": "/a $b#/", "endpoint": "http://h", "region": "r", "addressing": "VirtualHost",
          "credentialsSecret": "s" }
        """)]
    [InlineData("\"gcs\": { \"bucket\": \"b\", \"endpoint\": \"http://h\", \"credentialsSecret\": \"s\" }")]
    [InlineData("\"azure\": { \"account\": \"a\", \"container\": \"c\", \"credentialsSecret\": \"s\" }")]
    [InlineData("\"persistentVolumeClaim\": { \"claimName\": \"c\", \"path\": \"p\" }")]
    public void The_job_for_lost_writes_reaches_the_archive_as_the_operator_would(string store)
    {
        var destination = KubernetesJson.Deserialize<SnapshotDestination>($"{{{store}}}");
        var access = StoreAccess.Of(destination);
        string location = SnapshotStorage.LocationOf(access, SnapshotStorage.ArchiveKeyOf(destination, "far", "east"));
        JsonNode pod = JsonNode.Parse("""
            { "spec": { "nodeName": "n", "containers": [{ "env": [{ "name": "AWS_ROLE_ARN" }, { "name": "NO_PROXY" }],
              "args": ["archive", "run", "--to=own", "--endpoints=e", "--scratch=/s", "--s3-region=own"] }] } }
            """)!;
        JsonNode container = pod.Items("spec.containers")[0];

        new SourceArchive(JsonNode.Parse($"{{{store}}}")!, "far", "east", "key").ApplyTo(pod, container);

        string url = access.Claim is null ? location : $"file://{SnapshotStorage.MountPath}/{location}";
        Assert.Equal(
            ["archive", "run", $"--to={url}", "--scratch=/s", .. access.Flags()],
            container.Items("args").Select(each => each.Text()));
        Assert.Equal(
            ["NO_PROXY ", .. access.Variables().Select(each => $"{each.Name} {each.ValueFrom!.SecretKeyRef!.Key}")],
            container.Items("env").Select(each => $"{each.Text("name")} {each.Text("valueFrom.secretKeyRef.key")}"));
        JsonNode? volume = pod.Items("spec.volumes").FirstOrDefault();
        Assert.Equal(access.Claim, volume.At("persistentVolumeClaim.claimName")?.Text());
    }

    [Theory]
    [InlineData(
        """
        "phase": "Standby", "conditions": [{ "type": "Available", "status": "False", "reason": "Standby" },
          { "type": "Promotable", "status": "True", "reason": "WithWarnings", "message": "No CA." }]
        """,
        "(?s)Warning: PromotionAtRisk\n  No CA.*Production +lacks")]
    [InlineData(
        """
        "phase": "Hibernated", "hibernation": { "step": "Asleep" }, "archive": { "replaced": true },
          "conditions": [{ "type": "Degraded", "status": "True", "reason": "Replaced" }]
        """,
        "(?s)Fault: Replaced.*kv standby west --context=NEW-SITE .*current-context.. --to-namespace=prod")]
    [InlineData(
        """
        "phase": "Hibernated", "hibernation": { "step": "Asleep" }, "archive": { "replaced": true }
        """,
        "(?s)Use the other site.*Fault: Replaced.*kubectl kv standby west")]
    [InlineData(
        """
        "phase": "Paused", "archive": { "replaced": true }, "conditions": [{ "type": "Paused", "status": "True" },
          { "type": "Degraded", "status": "True", "reason": "Replaced" }]
        """,
        "(?s)Fault: Replaced.*\"paused\":false")]
    [InlineData("""
        "phase": "Paused", "standby": {}
        """, "Set aside +data-west-0")]
    [InlineData("""
        "phase": "Running", "setAside": "a0", "lastRecovery": { "number": 2 }
        """, "Set aside +data-west-0")]
    public void The_status_offers_no_return_to_the_volumes_of_an_old_source(string status, string screen)
    {
        ClusterView cluster = ClusterOf(
            "west",
            """{ "archive": { "destination": { "s3": {} } } }""",
            $$"""{ "oldVolumes": [{ "name": "data-west-0", "recovery": 1 }], {{status}} }""");
        using var text = new StringWriter();

        new StatusScreen(new Screen(text, TextReader.Null, int.MaxValue, hasColor: false), cluster, default)
            .Write(pods: null, snapshots: null);

        Assert.Matches(screen, text.ToString());
        Assert.DoesNotMatch("--old-volumes|kv wake", text.ToString());
    }

    private static ClusterView ClusterOf(string name, string spec, string status) => new(JsonNode.Parse($$"""
        { "metadata": { "name": "{{name}}", "namespace": "prod", "uid": "{{name}}" },
          "spec": {{spec}}, "status": {{status}} }
        """)!);

    private static void AssertSame(string expected, JsonNode actual) =>
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), actual), actual.ToJsonString());
}
