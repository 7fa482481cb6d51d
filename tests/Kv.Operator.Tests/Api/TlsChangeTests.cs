using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Api;

[Kubernetes(KubernetesAttribute.Both)]
public sealed class TlsChangeTests(ApiServerFixture server) : IClassFixture<ApiServerFixture>
{
    private const string Closed = """{"client":{"requireClientCertificate":true},"peer":{}}""";

    [Fact]
    public async Task A_manifest_with_only_a_name_gets_the_default_size_and_no_TLS_settings()
    {
        await server.ClustersDefinedAsync();
        string space = await server.NamespaceAsync();

        string made = await server.Kubectl.RunWithAsync(
            "apiVersion: kvoperator.io/v1\nkind: KvCluster\nmetadata: { name: bare }",
            "create", "--namespace", space, "-f", "-", "-o", "jsonpath={.spec.replicas}{.spec.tls}");

        Assert.Equal("3", made);
    }

    [Fact]
    public async Task The_API_server_adds_no_default_that_would_replace_a_setting_in_force()
    {
        string path = await server.ClusterAsync("""{ "tls": { "client": {} }, "networkPolicy": {} }""");

        JsonNode spec = (await server.Client.GetAsync(path))["spec"]!;

        Assert.Equal("""{"client":{"issuer":"Operator"}}""", spec["tls"]!.ToJsonString());
        Assert.Equal("{}", spec["networkPolicy"]!.ToJsonString());
    }

    [Theory]
    [InlineData(Closed, """{"tlsProtection":null}""")]
    [InlineData(Closed, """{"tls":null,"tlsProtection":null}""")]
    [InlineData(Closed, """{"tls":{"peer":{"enabled":false}},"tlsProtection":false}""")]
    [InlineData(Closed, """{"tls":{"client":{"enabled":false}}}""")]
    [InlineData(Closed, """{"tls":{"client":{"requireClientCertificate":false}}}""")]
    [InlineData(Closed, """{"tls":{"client":{"allowPlainText":true}}}""")]
    [InlineData("null", """{"tls":{"peer":{"enabled":false}}}""")]
    [InlineData("null", """{"tls":{"client":{"enabled":false}}}""")]
    [InlineData("null", """{"tls":{"client":{"requireClientCertificate":false}}}""")]
    [InlineData("null", """{"tls":{"client":{"allowPlainText":true}}}""")]
    public async Task Protected_TLS_is_weakened_only_after_the_protection_was_turned_off(string tls, string patch)
    {
        string path = await CreateAsync(tls);
        await server.Client.MergeAsync(path, Spec("""{"tlsProtection":true}"""));
        await SetModeAsync(path, "Tls");

        var refused = await Assert.ThrowsAsync<ApiFaultException>(() => server.Client.MergeAsync(path, Spec(patch)));
        Assert.Contains("spec.tlsProtection", refused.Message, StringComparison.Ordinal);

        await server.Client.MergeAsync(path, Spec("""{"tlsProtection":false}"""));
        await server.Client.MergeAsync(path, Spec(patch));
    }

    [Theory]
    [InlineData("""{"tls":null}""")]
    [InlineData("""{"tls":{"peer":null}}""")]
    [InlineData("""{"tls":{"client":{"requireClientCertificate":null}}}""")]
    public async Task Protected_TLS_may_be_left_out_because_it_stays_in_force(string patch)
    {
        string path = await server.ClusterAsync($$"""{ "tlsProtection": true, "tls": {{Closed}} }""");

        JsonObject changed = await server.Client.MergeAsync(path, Spec(patch));

        Assert.Equal(2, changed.Number("metadata", "generation"));
    }

    [Fact]
    public async Task Protected_TLS_can_be_turned_on_step_by_step()
    {
        string path = await server.ClusterAsync("""{ "tlsProtection": true }""");
        await SetModeAsync(path, "Plain");

        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"allowPlainText":true}}}"""));
        await SetModeAsync(path, "TlsPreferred");
        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"requireClientCertificate":true}}}"""));
        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"allowPlainText":false},"peer":{}}}"""));
    }

    [Fact]
    public async Task Extra_certificate_names_can_be_changed()
    {
        string path = await CreateAsync("""{"client":{},"peer":{}}""");

        JsonObject changed = await server.Client.MergeAsync(
            path, Spec("""{"tls":{"client":{"extraNames":["kv.example"]}}}"""));

        Assert.Equal("kv.example", changed["spec"]?["tls"]?["client"]?["extraNames"]?[0]?.GetValue<string>());
    }

    private Task<JsonObject> SetModeAsync(string path, string mode) => server.Client.MergeAsync(
        $"{path}/status",
        JsonFields.ParseObject(
            $$"""{"status":{"tls":{"client":{"mode":"{{mode}}"},"peer":{"mode":"{{mode}}"} } } }"""));

    private static JsonObject Spec(string fields) => JsonFields.ParseObject($$"""{"spec":{{fields}}}""");

    private Task<string> CreateAsync(string tls) =>
        server.ClusterAsync($$"""{ "replicas": 1, "tls": {{tls}} }""");
}
