using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Api;

[Kubernetes(KubernetesAttribute.Both)]
public sealed class MemberRuleTests(ApiServerFixture server) : IClassFixture<ApiServerFixture>
{
    [Theory]
    [InlineData("resources: { requests: { memory: 4Gi }, limits: { memory: 2Gi } }", "above its limit")]
    [InlineData("resources: { requests: { cpu: 2 }, limits: { cpu: 1999m } }", "above its limit")]
    [InlineData("resources: { requests: { cpu: 1001m }, limits: { cpu: 1 } }", "above its limit")]
    [InlineData("pod: { flags: [--force-new-cluster] }", "spec.pod.flags cannot")]
    [InlineData("pod: { flags: [--auth-token] }", "spec.pod.flags cannot")]
    [InlineData("pod: { containers: [{ name: kv-node }] }", "spec.pod.containers cannot")]
    [InlineData("pod: { initContainers: [{ name: restore }] }", "spec.pod.initContainers cannot")]
    [InlineData("pod: { volumes: [{ name: data }] }", "spec.pod.volumes cannot")]
    public async Task A_mistake_is_refused_in_a_new_cluster_and_in_a_change(string fields, string message)
    {
        JsonObject patch = Spec(fields);
        string path = await server.ClusterAsync("{}");

        Assert.Contains(
            message, await RefusalAsync(server.ClusterAsync(patch["spec"]!.ToJsonString())), StringComparison.Ordinal);
        Assert.Contains(message, await RefusalAsync(server.Client.MergeAsync(path, patch)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("resources: { requests: { cpu: 1, memory: 2048Mi }, limits: { cpu: 1000m, memory: 2Gi } }")]
    [InlineData("resources: { requests: { cpu: 2 }, limits: { memory: 1Gi } }")]
    [InlineData("pod: { flags: [--auth-token-ttl=5], containers: [{ name: data, image: a }] }")]
    [InlineData("env: [{ name: https_proxy, value: a }, { name: OPENSSL_FORCE_FIPS_MODE, value: '0' }]")]
    public async Task Valid_settings_are_stored_unchanged(string fields)
    {
        JsonObject stored = await server.Client.MergeAsync(await server.ClusterAsync("{}"), Spec(fields));

        (string name, JsonNode? value) = Spec(fields)["spec"]!.AsObject().Single();
        Assert.True(JsonFields.AreSame(value, stored["spec"]![name]));
    }

    [Fact]
    public async Task A_cluster_that_was_stored_with_mistakes_accepts_other_changes()
    {
        // Other tests share the server, so the rules are added to a copy of the CRD.
        JsonObject present = YamlReader.Read(CrdFiles.All().First().Text)[0];
        (present["metadata"]!["name"], present["spec"]!["group"]) = ("formers.rules.test", "rules.test");
        present["spec"]!["names"] = YamlReader.Read("{ kind: Former, plural: formers }")[0];
        JsonObject former = present.Copy();
        former["spec"]!["versions"]![0]!["schema"]!["openAPIV3Schema"]!.AsObject().Remove("x-kubernetes-validations");
        string definitions = ObjectPath.Of("apiextensions.k8s.io/v1", "customresourcedefinitions");
        string all = ObjectPath.Of("rules.test/v1", "formers", await server.NamespaceAsync());
        await server.Client.CreateAsync(definitions, former);
        JsonObject cluster = Spec(
            "resources: { requests: { cpu: 2 }, limits: { cpu: 1 } }, " +
            "pod: { flags: [--name=a], containers: [{ name: restore, image: a, args: [b] }], " +
            "volumes: [{ name: tmp, emptyDir: {} }] }");
        (cluster["apiVersion"], cluster["kind"]) = ("rules.test/v1", "Former");
        cluster["metadata"] = new JsonObject { ["name"] = "demo" };
        await Eventually.IsAsync(async () => await RefusalAsync(server.Client.CreateAsync(all, cluster)) is null);

        await server.Client.MergeAsync($"{definitions}/formers.rules.test", present);
        await Eventually.IsAsync(async () =>
            (await RefusalAsync(server.Client.CreateAsync(all, cluster)))!.Contains("limit", StringComparison.Ordinal));

        await server.Client.MergeAsync($"{all}/demo/status", YamlReader.Read("status: { phase: Invalid }")[0]);
        await server.Client.MergeAsync($"{all}/demo", Spec("paused: true"));
        await server.Client.MergeAsync($"{all}/demo", Spec("pod: { flags: [] }"));
        Assert.NotNull(await RefusalAsync(server.Client.MergeAsync($"{all}/demo", Spec("pod: { flags: [--name=a] }"))));
    }

    private static JsonObject Spec(string fields) => YamlReader.Read($"spec: {{ {fields} }}")[0];

    private static async Task<string?> RefusalAsync(Task call) => (await Record.ExceptionAsync(() => call))?.Message;
}
