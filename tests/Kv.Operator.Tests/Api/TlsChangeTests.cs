using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Api;

[Kubernetes(KubernetesAttribute.Both)]
public sealed class TlsChangeTests(ApiServerFixture server) : IClassFixture<ApiServerFixture>
{
    [Theory]
    [InlineData("null", """{"tls":{"client":{}}}""", true)]
    [InlineData("""{"client":{},"peer":{}}""", """{"tls":null}""", false)]
    [InlineData("""{"client":{},"peer":{}}""", """{"tls":{"client":null}}""", false)]
    public async Task TLS_can_be_turned_on_and_off(string tls, string patch, bool isOn)
    {
        JsonObject changed = await server.Client.MergeAsync(await CreateAsync(tls), Spec(patch));

        Assert.Equal(isOn, changed["spec"]?["tls"]?["client"] is not null);
    }

    [Fact]
    public async Task Extra_certificate_names_can_be_changed()
    {
        string path = await CreateAsync("""{"client":{},"peer":{}}""");

        JsonObject changed = await server.Client.MergeAsync(
            path, Spec("""{"tls":{"client":{"extraNames":["kv.example"]}}}"""));

        Assert.Equal("kv.example", changed["spec"]?["tls"]?["client"]?["extraNames"]?[0]?.GetValue<string>());
    }

    private static JsonObject Spec(string fields) => JsonFields.ParseObject($$"""{"spec":{{fields}}}""");

    private Task<string> CreateAsync(string tls) =>
        server.ClusterAsync($$"""{ "replicas": 1, "tls": {{tls}} }""");
}
