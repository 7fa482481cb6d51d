using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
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

    [Theory]
    [InlineData("""{"tls":null}""")]
    [InlineData("""{"tlsProtection":null}""")]
    [InlineData("""{"tls":null,"tlsProtection":null}""")]
    [InlineData("""{"tls":null,"tlsProtection":false}""")]
    [InlineData("""{"tls":{"peer":null}}""")]
    [InlineData("""{"tls":{"client":null}}""")]
    [InlineData("""{"tls":{"client":{"requireClientCertificate":null}}}""")]
    [InlineData("""{"tls":{"client":{"allowPlainText":true}}}""")]
    public async Task Protected_TLS_is_weakened_only_after_the_protection_was_turned_off(string patch)
    {
        string path = await CreateAsync("""{"client":{"requireClientCertificate":true},"peer":{}}""");
        await server.Client.MergeAsync(path, Spec("""{"tlsProtection":true}"""));

        var refused = await Assert.ThrowsAsync<ApiFaultException>(() => server.Client.MergeAsync(path, Spec(patch)));
        Assert.Contains("spec.tlsProtection", refused.Message, StringComparison.Ordinal);

        await server.Client.MergeAsync(path, Spec("""{"tlsProtection":false}"""));
        await server.Client.MergeAsync(path, Spec(patch));
    }

    [Fact]
    public async Task Protected_TLS_can_be_turned_on_step_by_step()
    {
        string path = await server.ClusterAsync("""{ "tlsProtection": true }""");

        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"allowPlainText":true}}}"""));
        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"requireClientCertificate":true}}}"""));
        await server.Client.MergeAsync(path, Spec("""{"tls":{"client":{"allowPlainText":null},"peer":{}}}"""));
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
